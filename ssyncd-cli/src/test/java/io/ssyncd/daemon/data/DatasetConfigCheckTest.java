package io.ssyncd.daemon.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.SharedCertificates;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code ssyncd --check} on a host that lacks the file system of a configured dataset. */
class DatasetConfigCheckTest {
  @TempDir Path dir;

  @ParameterizedTest
  @CsvSource({"lb1, 78", "w1, 0"})
  @Tag("datasets")
  void missingDatasetFailsConfigCheckOnBalancerButNotOnWitness(String node, int exit)
      throws Exception {
    SharedCertificates.copy(node, dir);
    String text =
        """
        ssyncd {
          node = NODE, data-dir = DIR/log
          cluster.tls { certificate = DIR/NODE.crt, key = DIR/NODE.key, ca = DIR/ca.crt }
          cluster.members.lb1 { address = "127.0.0.1:1" }
          cluster.members.w1 { address = "127.0.0.1:2", witness = true }
          data.sets.www { btrfs = /run/no-such/www, copies = DIR/copies }
        }
        """;
    Path file =
        Files.writeString(
            dir.resolve("ssyncd.conf"), text.replace("NODE", node).replace("DIR", dir.toString()));

    assertThat(SettingsFile.read(file).data()).as("a daemon starts all the same").isPresent();
    assertThat(io.ssyncd.daemon.Main.commandLine().execute("--check", "--config", file.toString()))
        .isEqualTo(exit);
  }
}
