package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Every command that takes a stick table's name interprets it in the same way. */
@Tag("haproxy")
class TableNamesTest {
  private static final int REFUSED = 65;

  /** The first lines continue the section {@code peers ssyncd}. */
  private static final String SECTIONS =
      """
        table bans type ip size 1k expire 1h store gpt0
        table rates type ip size 1k expire 1h store http_req_cnt
        table rates.others type ip size 1k expire 1h store http_req_cnt
        table private type ip size 1k expire 1h store gpt0
      """
          + HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a");

  @TempDir Path dir;
  private TestClusterMember member;

  private ExitCodeAndOutput run(String command) {
    return member.runCtl(command.split(" "));
  }

  private String output(String command) {
    return run(command).assertSuccess().stdout();
  }

  private void assertRefused(String command, String message) {
    ExitCodeAndOutput result = run(command);
    assertThat(result.stderr()).as(command).contains(message);
    assertThat(result.exitCode()).as(command).isEqualTo(REFUSED);
  }

  @Test
  @Timeout(240)
  void acceptsHaproxysNamesAndRefusesUnknownOnes() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    ClusterSpec spec = ClusterSpec.inDirectory(dir).setMemberNames("lb1");
    try (HaproxyCluster cluster = new HaproxyCluster(spec, SECTIONS)) {
      member = cluster.daemons().member("lb1");
      Files.writeString(
          member.configFile(),
          "\nssyncd.haproxy { tables = [shop, /bans], summed-tables = [/rates] }\n",
          StandardOpenOption.APPEND);
      cluster.start();
      HaproxyProcess haproxy = cluster.haproxy(member);

      for (String empty : List.of("shop", "ssyncd/bans", "ssyncd/rates")) {
        assertThat(output("show haproxy " + empty)).isEmpty();
      }
      run("clear haproxy shop --yes").assertSuccess();

      haproxy.command("set table ssyncd/bans key 192.0.2.7 data.gpt0 1");
      haproxy.command("set table ssyncd/rates key 192.0.2.8 data.http_req_cnt 5");
      cluster.daemons().awaitRecordCount("haproxy", "/bans", 1);
      assertThat(output("show haproxy ssyncd/bans")).contains("192.0.2.7");
      assertThat(output("find --scope ssyncd/bans 192.0.2.7")).contains("/bans");
      cluster
          .daemons()
          .awaitThat("the counter", () -> output("count haproxy ssyncd/rates").contains(": 1"));
      assertThat(output("show haproxy /rates")).contains("192.0.2.8", "http_req_cnt=5", " on lb1");

      for (String command :
          List.of(
              "show haproxy bans",
              "count haproxy bans",
              "write haproxy bans",
              "clear haproxy other/bans --yes",
              "purge --scope bans --address 192.0.2.7 --yes",
              "history --kind haproxy --scope bans 192.0.2.7",
              "find --kind haproxy --scope bans 192.0.2.7",
              "watch --kind haproxy --scope bans")) {
        assertRefused(command, "the tables are /bans, /rates, shop");
      }
      assertRefused("show haproxy ssyncd/private", "haproxy.tables does not select it");
      assertRefused("show haproxy ssyncd/rates.others", "use /rates");
      assertThat(haproxy.command("show table ssyncd/bans")).contains("gpt0=1");

      run("clear haproxy ssyncd/bans --yes").assertSuccess();
      // The peers protocol has no deletion, so HAProxy can still list the entry, without its data.
      Awaitility.await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> !haproxy.command("show table ssyncd/bans").contains("gpt0=1"));

      haproxy.close();
      cluster
          .daemons()
          .awaitThat("any name without HAProxy", () -> run("show haproxy typo").exitCode() == 0);
      assertRefused("clear haproxy other/bans --yes", "another peers section");
    }
  }
}
