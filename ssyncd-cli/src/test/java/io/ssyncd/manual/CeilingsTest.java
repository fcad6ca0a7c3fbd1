package io.ssyncd.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.settings.internal.SettingCatalog;
import io.ssyncd.node.warning.WarningCatalogue;
import org.junit.jupiter.api.Test;

/**
 * Limits the settings and warning codes, because a released one can never be removed. The ceilings
 * apply to all of release 2.0.0. The lower bounds are the counts of release 1.3.0.
 */
class CeilingsTest {
  @Test
  void hasAtMost160Settings() {
    assertThat(SettingCatalog.all().size())
        .as("the number of settings; prefer a good default to a new setting")
        .isBetween(155, 160);
  }

  @Test
  void hasAtMost192WarningCodes() {
    assertThat(WarningCatalogue.all().size())
        .as("the number of warning codes; prefer an existing code to a new one")
        .isBetween(187, 192);
  }
}
