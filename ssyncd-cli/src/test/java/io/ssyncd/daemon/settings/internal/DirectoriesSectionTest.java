package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.SharedCertificates;
import io.ssyncd.daemon.check.HostRequirementsCheck;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.node.warning.DirectoryWarning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DirectoriesSectionTest {
  @TempDir static Path dir;

  @BeforeAll
  static void makeCertificates() throws IOException {
    SharedCertificates.copy("a", dir);
    SharedCertificates.copy("w", dir);
  }

  /**
   * @param keys added to the section of the directory {@code up}
   * @param more added to the top-level section
   */
  private static Settings read(String node, String keys, String more) throws SettingsException {
    String text =
        """
        ssyncd {
          node = NODE, data-dir = /srv/own/log
          cluster.tls { certificate = DIR/NODE.crt, key = DIR/NODE.key, ca = DIR/ca.crt }
          cluster.members {
            a.address = "127.0.0.1:7777", b.address = "127.0.0.2:7777"
            w { address = "127.0.0.3:7777", witness = true }
          }
          directories.sets.up { path = /srv/up, %s }
          %s
        }
        """
            .formatted(keys, more);
    return SettingsFile.parse(text.replace("NODE", node).replace("DIR", dir.toString()), "test");
  }

  @Test
  void omittedKeysTakeTheirDefaults() throws SettingsException {
    Settings settings = read("a", "", "");
    assertThat(settings.directories())
        .containsExactly(
            new DirectoryConfig(
                "up",
                Path.of("/srv/up"),
                List.of(),
                List.of(),
                List.of(),
                Duration.ofMillis(500),
                128L << 20,
                Duration.ofMinutes(1),
                Duration.ZERO,
                Duration.ofHours(1),
                Duration.ofDays(7),
                10,
                List.of(),
                5,
                Duration.ofMinutes(1)));
    assertThat(settings.dataPort()).isEqualTo(7778);
    assertThat(settings.data()).isEmpty();
    assertThat(read("a", "", "data.port = 9000").dataPort()).isEqualTo(9000);
  }

  @Test
  void readsEveryKey() throws SettingsException {
    String keys =
        """
        members = [a, w], receive-only = [w], exclude = ["*.part"], settle = 2 s, big-file = 3 MiB
        big-settle = 4 s, copy-open-after = 5 m, rescan = 6 h, trash = 8 d, max-delete = 100 %
        min-free = 0 %, max-lag = 9 s, max-delete-exempt = ["/cache"]
        """;
    assertThat(read("a", keys, "").directories())
        .containsExactly(
            new DirectoryConfig(
                "up",
                Path.of("/srv/up"),
                List.of("a", "w"),
                List.of("w"),
                List.of("*.part"),
                Duration.ofSeconds(2),
                3 << 20,
                Duration.ofSeconds(4),
                Duration.ofMinutes(5),
                Duration.ofHours(6),
                Duration.ofDays(8),
                100,
                List.of("/cache"),
                0,
                Duration.ofSeconds(9)));
  }

  @Test
  void witnessHoldsADirectoryOnlyIfListed() throws SettingsException {
    assertThat(read("w", "", "").localDirectories()).isEmpty();
    assertThat(read("w", "members = [a, w]", "").localDirectories()).hasSize(1);
    assertThat(read("a", "members = [b, w]", "").localDirectories()).isEmpty();
  }

  @Test
  void checkReportsAMissingDirectoryOnlyOnItsMembers() throws Exception {
    String keys = "path = DIR/later";
    assertThat(new HostRequirementsCheck(read("w", keys, "")).warnings())
        .noneMatch(DirectoryWarning.DIRECTORY_UNUSABLE::matches);
    HostRequirementsCheck check = new HostRequirementsCheck(read("a", keys, ""));
    assertThat(check.warnings())
        .singleElement()
        .satisfies(
            warning -> assertThat(warning.text()).contains("does not exist", "directories.conf"));
    assertThat(check.summarizeConfiguration())
        .contains("will replicate shared directory up", "on port 7778 for shared directories");
    Files.createDirectory(dir.resolve("later"));
    assertThat(check.warnings()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          members = [a, c] | | members names c, which is not in cluster.members
          members = [a, a] | | members names a twice
          members = [] | | members is empty
          receive-only = [c] | | receive-only names c, which is not in cluster.members
          receive-only = [w] | | names w, which is not among the directory's members [a, b]
          receive-only = [a, b] | | none could publish
          path = up | | path must be an absolute path
          path = /srv/own | | overlaps with data-dir
          path = /var | | is the system directory
          path = DIR | | must not contain cluster.tls
          path = DIR/ca.crt | | path is not a directory
          | directories.sets.in.path = /srv/up/in | overlaps with the path of shared directory up
          | files.sets.web.path = /srv/up/web | overlaps with the path of file set web
          | data.sets.d { btrfs = /srv/up/d, copies = /srv/c } | overlaps with data.sets.d.btrfs
          | directories.sets."a/b".path = /srv/b | is not a valid name
          | directories.sets.none {} | none.path is missing
          | cluster.members.a.address = "127.0.0.1:7778" | data.port is 7778, which is already
          | cluster.tls = null, cluster.tls.enabled = false | directories.sets requires TLS
          exclude = ["*"] | | would exclude the whole shared directory
          max-delete-exempt = ["*"] | | would exempt the whole shared directory
          max-delete-exempt = ["./a"] | | max-delete-exempt has "./a": start it with /
          max-delete-exempt = ["/srv/up/a"] | | max-delete-exempt has "/srv/up/a": write the
          settle = 1 ms | | settle must be between 50 ms and 1 h
          copy-open-after = 0 | | copy-open-after must be between 1 s
          max-delete = 101 % | | max-delete must be between 0 % and 100 %
          min-free = 1 GB | | min-free must be between 0 % and 99 %
          setle = 1 s | | did you mean settle?
          """)
  void rejectsInvalidSettings(String keys, String more, String message) {
    assertThatThrownBy(() -> read("a", keys == null ? "" : keys, more == null ? "" : more))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(message);
  }
}
