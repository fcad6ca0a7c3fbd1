package io.ssyncd.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.settings.internal.SettingCatalog;
import io.ssyncd.node.warning.WarningCatalogue;
import org.junit.jupiter.api.Test;

/**
 * Limits the settings and warning codes for all of release 2.0.0, so that new ones replace old
 * ones.
 */
class CeilingsTest {
  @Test
  void hasAtMost160Settings() {
    assertThat(SettingCatalog.all().size())
        .as("the number of settings; prefer a good default to a new setting")
        .isLessThanOrEqualTo(160);
  }

  @Test
  void hasAtMost192WarningCodes() {
    assertThat(WarningCatalogue.all().size())
        .as("the number of warning codes; prefer an existing code to a new one")
        .isLessThanOrEqualTo(192);
  }
}
