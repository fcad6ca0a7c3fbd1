package io.ssyncd.testkit.mishap;

import java.util.Locale;

/**
 * The values of the setting {@code promotion.gate}, which controls how keepalived treats a member
 * that is not ready to serve. With {@code priority}, such a member gets a lower VRRP priority. With
 * {@code strict}, such a member must not hold the VIP.
 */
enum PromotionGateMode {
  PRIORITY,
  STRICT;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
