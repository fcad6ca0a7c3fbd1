package io.ssyncd.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class ConfigurationPageTest {
  @Test
  void configurationReferenceIsUpToDate() throws Exception {
    assertThat(Files.readString(Path.of("../docs/reference/configuration.md")))
        .withFailMessage(
            "docs/reference/configuration.md is out of date. Run:%n%s", ConfigurationPage.COMMAND)
        .isEqualTo(ConfigurationPage.renderMarkdown());
  }

  @Test
  void everyTuningKeyIsASetting() {
    assertThat(ConfigurationReference.sections().get(ConfigurationReference.TUNING_TITLE))
        .hasSameSizeAs(ConfigurationReference.TUNING_KEYS);
  }

  @Test
  void exampleInConfigurationReferenceIsValid() throws Exception {
    // The example's certificates do not exist on the build host.
    String withoutTls =
        ConfigurationReference.EXAMPLE.replaceFirst("tls \\{[^}]*}", "tls.enabled = false");

    Settings settings = SettingsFile.parse(withoutTls, "example");

    assertThat(settings.node().log().members()).containsOnlyKeys("lb1", "lb2", "lb3");
    assertThat(settings.values()).containsEntry("haproxy.enabled", "true");
  }
}
