package io.ssyncd.system.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests pair mode over loopback: two daemons started with legacy flags instead of a configuration
 * file. Also tests failed starts.
 */
@Tag("legacy")
class PairTest {
  @TempDir Path dir;

  /**
   * The backup starts before the master, which can happen at boot. The master is then restarted as
   * during an upgrade.
   */
  @Test
  void pairFormsWhenBackupStartsFirstAndSurvivesMasterRestart() throws Exception {
    List<Host> hosts = Host.createLoopbackHosts(2);
    String a = hosts.get(0).address();
    String b = hosts.get(1).address();
    try (PairHost master = PairHost.onLocalMachine(dir.resolve("a"));
        PairHost backup = PairHost.onLocalMachine(dir.resolve("b"))) {
      ExternalCommand.ExitCodeAndOutput early =
          backup.start("--backup", "-a", a, "--bind", b).assertSuccess();
      assertThat(early.stderr()).contains("master at " + a + ":7777");
      assertThat(backup.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("backup\n");
      assertThat(backup.runCtl("write", "http").exitCode()).isEqualTo(75);
      assertThat(backup.runCtl("status").exitCode()).isEqualTo(2);
      assertThat(backup.run("pgrep", "-x", "ssyncd").assertSuccess().stdout().lines())
          .contains(Long.toString(backup.pid()));

      assertThat(master.start("--master", "--bind", a).assertSuccess().stderr())
          .contains("plain text");

      backup.await("two voters", () -> backup.voterCount() == 2 && leaderName(backup).isPresent());
      String cluster = clusterId(backup);
      ExternalCommand.ExitCodeAndOutput second = master.start("--master", "--bind", a);
      assertThat(second.exitCode()).isEqualTo(75);
      assertThat(second.stderr()).contains("data directory", "in use");

      // For an upgrade, the master restarts as a backup of its peer, which preserves the cluster
      // ID.
      master.runCtl("quit").assertSuccess();
      master.start("-B", "-a", b).assertSuccess();
      master.await("both again", () -> master.voterCount() == 2 && leaderName(master).isPresent());
      master.runCtl("switch", "master").assertSuccess();
      assertThat(master.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("master\n");
      assertThat(clusterId(master)).isEqualTo(cluster);
      assertThat(backup.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("backup\n");
    }
  }

  private static java.util.Optional<String> leaderName(PairHost host) {
    return host.status().map(s -> s.path("leader").asText("")).filter(name -> !name.isEmpty());
  }

  private static String clusterId(PairHost host) {
    return host.status().orElseThrow().path("cluster").asText();
  }

  @Test
  void ssyncdctlWaitsForDaemonStartupAndLeaderElection() throws Exception {
    try (PairHost host = PairHost.onLocalMachine(dir.resolve("a"))) {
      String start =
          "ssyncd -M --bind %s --data-dir %s >/dev/null 2>&1 & ssyncdctl show mode"
              .formatted(Host.createLoopbackHosts(1).get(0).address(), host.dataDirectory());
      assertThat(host.run("sh", "-c", start).assertSuccess().stdout()).isEqualTo("master\n");
    }
  }

  @Test
  void failedStartPrintsTheReasonInForegroundAndBackgroundMode() throws Exception {
    PairHost host = PairHost.onLocalMachine(dir.resolve("a"));
    ExternalCommand.ExitCodeAndOutput keyless = host.start("-M", "-p", "9999");
    assertThat(keyless.exitCode()).isEqualTo(78);
    assertThat(keyless.stderr()).contains("--key-file").contains("--insecure");

    ExternalCommand.ExitCodeAndOutput usage =
        ExternalCommand.run(
            List.of(UnpackedDistribution.currentBuild().ssyncdPath().toString(), "-p", "9999"));
    assertThat(usage.exitCode()).isEqualTo(64);
    assertThat(usage.stderr()).contains("-p", "(-M or -B)");

    Path absent = dir.resolve("absent.conf");
    ExternalCommand.ExitCodeAndOutput file =
        host.run("ssyncd", "-d", "--config", absent.toString());
    assertThat(file.exitCode()).isEqualTo(78);
    assertThat(file.stderr()).contains(absent.toString());
    Files.createDirectories(dir.resolve("a/run/s.sock"));
    ExternalCommand.ExitCodeAndOutput directory =
        host.start("-M", "--bind", Host.createLoopbackHosts(1).get(0).address());
    assertThat(directory.exitCode()).isEqualTo(78);
    assertThat(directory.stderr()).contains("is a directory");
    assertThat(host.output()).contains("is a directory");
  }
}
