package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LegacyCompatibilitySectionTest {
  @TempDir Path dir;

  private Settings read(String lines) throws IOException, SettingsException {
    Path file =
        Files.writeString(
            dir.resolve("ssyncd.conf"),
            """
            ssyncd {
              node = lb1
              cluster {
                members { lb1 { address = "127.0.0.1:7777" }, lb2 { address = "127.0.0.2:7777" } }
                tls { enabled = false }
              }
              %s
            }
            """
                .formatted(lines));
    return SettingsFile.read(file);
  }

  private void assertRejected(String lines, String... words) {
    assertThatThrownBy(() -> read(lines))
        .isInstanceOfSatisfying(
            SettingsException.class,
            e -> assertThat(String.join("\n", e.problems())).contains(words));
  }

  @Test
  void legacyListenersAreDisabledByDefault() throws Exception {
    assertThat(read("").legacy()).isEqualTo(Settings.Legacy.NONE);
  }

  @Test
  void warnsThatConfiguredLegacyListenerIsUnencrypted() throws Exception {
    Settings settings =
        read("legacy { listen = \"127.0.0.1:7779\", allow = [\"10.0.0.2\", \"10.1.0.0/16\"] }");
    assertThat(settings.legacy().listen().orElseThrow().getPort()).isEqualTo(7779);
    assertThat(settings.legacy().allow()).hasSize(2);
    assertThat(settings.warnings()).extracting(w -> w.code()).contains("old-backups");
  }

  @Test
  void legacySocketMustBeAnAbsolutePath() throws Exception {
    assertThat(read("control.legacy-socket = /tmp/ssyncd_path").legacy().socket())
        .contains(Path.of("/tmp/ssyncd_path"));
    assertRejected("control.legacy-socket = ssyncd_path", "control.legacy-socket", "absolute");
  }

  @Test
  void rejectsLegacyListenerThatUsesRaftPortOrAllowsAllAddresses() {
    assertRejected(
        "legacy { listen = \"127.0.0.9:7777\", allow = [\"10.0.0.2\"] }", "legacy.listen", "7777");
    assertRejected("legacy { listen = \"127.0.0.1:7779\" }", "legacy.allow", "is missing");
    assertRejected(
        "legacy { listen = \"127.0.0.1:7779\", allow = [\"0.0.0.0/0\"] }",
        "legacy.allow",
        "0.0.0.0/0");
    assertRejected("legacy { allow = [\"10.0.0.2\"] }", "legacy.listen", "is missing");
    assertRejected(
        "legacy { listen = here, allow = [\"10.0.0.2\"] }", "legacy.listen", "HOST:PORT");
    assertRejected(
        "legacy { listen = \"127.0.0.1:7779\", allow = [\"10.0.0.2\"], alow = 1 }",
        "legacy.alow",
        "did you mean allow");
  }
}
