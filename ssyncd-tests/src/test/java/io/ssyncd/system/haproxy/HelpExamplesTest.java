package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs the examples in the help of ssyncdctl and of its record commands with real HAProxy. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class HelpExamplesTest {
  private static final String TABLES =
      HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a")
          + "backend bans\n  stick-table type ip size 1k expire 30m store gpt0 peers ssyncd\n";

  @TempDir Path dir;

  @Test
  @Timeout(240)
  void examplesSucceedAndPrintAResult() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (HaproxyCluster cluster =
        new HaproxyCluster(ClusterSpec.inDirectory(dir).setMemberNames("lb1"), TABLES)) {
      TestClusterMember leader = cluster.start();
      cluster.haproxy(leader).visit(List.of("abc123"));
      cluster.haproxy(leader).command("set table bans key 10.0.0.7 data.gpt0 1");
      cluster.daemons().awaitRecordCount("haproxy", "shop", 1);
      cluster.daemons().awaitRecordCount("haproxy", "bans", 1);
      cluster.awaitHealthy();

      for (String command :
          List.of("", "count", "show", "find", "history", "write", "stop", "start", "clear")) {
        List<String> examples = examplesOf(leader, command);
        assertThat(examples.get(0)).doesNotContain("http", "recent", "nft");
        for (String example : examples.stream().filter(each -> !each.contains("http")).toList()) {
          assertThat(runOnTerminal(leader, example).assertSuccess().stdout())
              .as(example)
              .isNotBlank();
        }
      }
      assertThat(runOnTerminal(leader, "count haproxy shop").stdout())
          .contains("no records of table shop");
      assertThat(leader.runCtl("count", "haproxy", "shop").stderr())
          .as("the output that cron would mail")
          .isEmpty();
      assertThat(runOnTerminal(leader, "quit").stdout()).contains("has stopped");
    }
  }

  /** Returns the arguments of each example. An empty command stands for the main help. */
  private static List<String> examplesOf(TestClusterMember member, String command) {
    return member
        .runCtl(("help " + command).split(" "))
        .stdout()
        .lines()
        .filter(line -> line.startsWith("  ssyncdctl "))
        .map(line -> line.substring("  ssyncdctl ".length()).split("   ", 2)[0])
        .toList();
  }

  private static ExitCodeAndOutput runOnTerminal(TestClusterMember member, String arguments) {
    String line =
        "'%s' --socket '%s' %s"
            .formatted(
                UnpackedDistribution.currentBuild().ssyncdctlPath(),
                member.controlSocket(),
                arguments);
    return ExternalCommand.run(
        Path.of("."),
        List.of("script", "-qec", line, "/dev/null"),
        ExternalCommand.DEFAULT_TIMEOUT);
  }
}
