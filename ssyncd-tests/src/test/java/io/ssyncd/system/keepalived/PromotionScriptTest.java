package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.system.Farms;
import io.ssyncd.system.legacy.PairHost;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.PoundSimulatorProcess;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs an unmodified promotion script written for the C++ ssyncd after the master of a two-host
 * pair is killed. The daemons start with the legacy flags plus {@code --key-file}.
 */
@Tag("keepalived")
class PromotionScriptTest {
  private static final int SESSIONS = 50;
  private static final String ENTRY = "203.0.113.7";

  @TempDir Path dir;

  private Path writeKeyFile() throws Exception {
    Path file = Files.writeString(dir.resolve("pair.key"), "0123456789abcdef".repeat(4) + "\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
  }

  private static String script() throws Exception {
    URL found = Objects.requireNonNull(PromotionScriptTest.class.getResource("/pair/promote"));
    Path script = Path.of(found.toURI());
    // Copying the resource may have cleared its executable bit, so the bit is set above.
    assertThat(script.toFile().setExecutable(true)).isTrue();
    return script.toString();
  }

  @Test
  void legacyFailoverScriptWorksUnmodifiedInPairMode() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    Farm farm = Farm.ofSpec("f1", Farms.LONG_TTL);
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(2);
        PairHost first =
            PairHost.inNamespace(dir.resolve("a"), network.namespaces().get(0).name());
        PairHost second =
            PairHost.inNamespace(dir.resolve("b"), network.namespaces().get(1).name())) {
      for (NetworkNamespace balancer : network.namespaces()) {
        balancer.createRecentTable("T4", false);
      }
      String key = writeKeyFile().toString();
      PoundSimulatorProcess firstPound = first.startPound(farm);
      PoundSimulatorProcess secondPound = second.startPound(farm);

      // Start the master and the backup with the flags of the C++ ssyncd.
      ExternalCommand.ExitCodeAndOutput master =
          first.start(withPoundFlags(first, "-M", "-p", "9999", "--key-file", key)).assertSuccess();
      assertThat(master.stderr()).contains("plain text").contains("all addresses");
      assertThat(first.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("master\n");
      assertThat(first.runCtl("start", "http", "f1").assertSuccess().stdout())
          .isEqualTo("starting http sync service\nhttp farm added\n");
      first.runCtl("start", "recent").assertSuccess();
      second
          .start(withPoundFlags(second, "-B", "-p", "9999", "-a", "10.213.0.1", "--key-file", key))
          .assertSuccess();
      second.await("two voters", () -> second.voterCount() == 2);
      assertThat(second.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("backup\n");
      second.await("the warning of two", () -> warningCodes(second).contains("two-nodes"));
      firstPound.runCommand("traffic " + SESSIONS + " client-");
      Files.writeString(
          network.namespaces().get(0).recentTablesDirectory().resolve("T4"), "+" + ENTRY + "\n");
      second.await("all sessions", () -> second.sessionCount("f1") == SESSIONS);
      second.await("the entry", () -> countRecentEntries(second) == 1);
      JsonNode before = second.status().orElseThrow();

      // Simulate the death of the master's host, after which keepalived runs the promotion script
      // on the backup.
      first.kill();
      firstPound.close();
      ExternalCommand.ExitCodeAndOutput promoted = second.run(script(), "f1").assertSuccess();

      assertThat(promoted.stdout())
          .startsWith(
              "http session data written correclty\n"
                  + "writing datarecent data written correclty\n")
          .endsWith("http farm added\n");
      assertThat(promoted.stderr()).containsPattern("warning: .*no quorum").contains("plain text");
      assertThat(second.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("master\n");
      assertThat(second.run("pgrep", "-x", "ssyncd").assertSuccess().stdout().lines())
          .contains(Long.toString(second.pid()));
      assertThat(countClientSessions(secondPound)).isEqualTo(SESSIONS);
      assertThat(
              Files.readString(network.namespaces().get(1).recentTablesDirectory().resolve("T4")))
          .contains("src=" + ENTRY + " ");
      JsonNode after = second.status().orElseThrow();
      assertThat(after.path("cluster").asText()).isNotEqualTo(before.path("cluster").asText());
      assertThat(after.path("epoch").asLong()).isGreaterThan(before.path("epoch").asLong());
      secondPound.runCommand("traffic 10 later-");
      second.await("it collects", () -> second.sessionCount("f1") == SESSIONS + 10);

      // The legacy commands for a single xt_recent table must still print the legacy output.
      assertThat(second.runCtl("show", "recent").assertSuccess().stdout())
          .startsWith("# T4\n src: " + ENTRY + "ttl: ");
      assertThat(second.runCtl("count", "recent").assertSuccess().stdout())
          .isEqualTo("# T4: 1\n\n");
      assertThat(second.runCtl("write", "recent", "table", "T4").assertSuccess().stdout())
          .isEqualTo("writing datarecent data written correclty\n");
      assertThat(second.runCtl("clear", "recent", "table", "T4").assertSuccess().stdout())
          .isEmpty();
      assertThat(
              Files.readString(network.namespaces().get(1).recentTablesDirectory().resolve("T4")))
          .isEmpty();

      // The former master returns with its stale data directory and must refuse to start.
      ExternalCommand.ExitCodeAndOutput refused =
          first.start("-B", "-p", "9999", "-a", "10.213.0.2");
      assertThat(refused.exitCode()).isEqualTo(78);
      assertThat(refused.stderr())
          .contains("master at 10.213.0.2:9999", "leads cluster " + after.path("cluster").asText())
          .contains("mv /var/lib/ssyncd /var/lib/ssyncd." + before.path("cluster").asText())
          .contains("ssyncd -d -B -a 10.213.0.2 -p 9999 --key-file " + key);
      first.run("mv", "/var/lib/ssyncd", "/var/lib/ssyncd.old").assertSuccess();
      first.start("-B", "-a", "10.213.0.2", "-p", "9999", "--key-file", key).assertSuccess();
      first.await(
          "it is filled",
          () -> first.sessionCount("f1") == SESSIONS + 10 && first.voterCount() == 2);
      assertThat(first.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("backup\n");
    }
  }

  private static String[] withPoundFlags(PairHost host, String... args) {
    String[] pound = host.poundFlags();
    String[] all = new String[args.length + pound.length];
    System.arraycopy(args, 0, all, 0, args.length);
    System.arraycopy(pound, 0, all, args.length, pound.length);
    return all;
  }

  private static int countRecentEntries(PairHost host) {
    return host.status().map(s -> s.path("sessions").path("recent").path("T4").asInt()).orElse(0);
  }

  private static java.util.List<String> warningCodes(PairHost host) {
    return host.status().orElseThrow().path("warnings").findValuesAsText("code");
  }

  /** Counts the sessions in Pound, excluding ssyncd's own probe session. */
  private static long countClientSessions(PoundSimulatorProcess pound) throws Exception {
    return pound.sessions().stream().filter(session -> session.lastAccess() != 1).count();
  }
}
