package io.ssyncd.testkit.mishap;

import java.util.Locale;

/** The values of {@code promotion.gate}. */
enum PromotionGateMode {
  PRIORITY,
  STRICT;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
