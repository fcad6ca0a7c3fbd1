package io.ssyncd.testkit.mishap;

import java.util.Locale;

/**
 * The values of the setting {@code promotion.gate}. A member that is not ready to serve only has a
 * lower VRRP priority with {@code priority}, and must not hold the VIP with {@code strict}.
 */
enum PromotionGateMode {
  PRIORITY,
  STRICT;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
