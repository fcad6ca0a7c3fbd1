package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Lifts bans with default settings. HAProxy itself converts the keys that the test bans. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class UnbanCommandTest {
  private static final String SECTIONS =
      """
      backend shop
      backend v4
        stick-table type ip size 1k expire 10m peers ssyncd store gpt0
      backend v6
        stick-table type ipv6 size 1k expire 10m peers ssyncd store gpt0
      backend text
        stick-table type string len 12 size 1k expire 10m peers ssyncd store gpt0
      backend number
        stick-table type integer size 1k peers ssyncd store gpt0
      """;
  private static final List<String> TABLES = List.of("v4", "v6", "text", "number");

  @TempDir Path dir;

  private static long bans(HaproxyProcess haproxy) throws IOException {
    long count = 0;
    for (String table : TABLES) {
      count +=
          haproxy
              .command("show table " + table)
              .lines()
              .filter(it -> it.endsWith("gpt0=1"))
              .count();
    }
    return count;
  }

  private static void ban(HaproxyProcess haproxy, String table, String key) throws IOException {
    assertThat(haproxy.command("set table " + table + " key " + key + " data.gpt0 1")).isBlank();
  }

  @Test
  void clientLeavesTablesOfEveryKeyTypeAlsoOnABalancerWhoseDaemonWasDown() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (HaproxyCluster cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), SECTIONS)) {
      TestClusterMember leader = cluster.start();
      HaproxyProcess serving = cluster.haproxy(leader);
      ban(serving, "v4", "192.0.2.7");
      ban(serving, "v6", "::ffff:192.0.2.7");
      ban(serving, "text", "192.0.2.7");
      ban(serving, "v6", "2001:db8::7");
      ban(serving, "text", "a-name-beyond-the-length");
      ban(serving, "number", "4711");
      ban(serving, "v4", "192.0.2.8");
      awaitBans(cluster, 7);
      TestClusterMember standby = cluster.daemons().followers().get(0);

      JsonNode report =
          new ObjectMapper()
              .readTree(
                  standby.runCtl("-o", "json", "unban", "192.0.2.7").assertSuccess().stdout());

      JsonSchema.of("unban").assertValid(report);
      assertThat(report.path("scopes")).hasSize(3);
      for (HaproxyProcess haproxy : cluster.proxies()) {
        assertThat(bans(haproxy)).isEqualTo(4);
      }
      standby.runCtl("unban", "2001:DB8:0::7").assertSuccess();
      standby.runCtl("unban", "a-name-beyond-the-length", "--scope", "text").assertSuccess();
      assertThat(standby.runCtl("unban", "alice", "--scope", "v4").exitCode()).isEqualTo(1);
      assertThat(standby.runCtl("unban", "alice", "--scope", "typo").exitCode()).isEqualTo(65);
      assertThat(bans(serving)).isEqualTo(2);

      standby.kill();
      assertThat(leader.runCtl("unban", "4711").exitCode()).isEqualTo(75);
      // A use after the unban, in a table without times.
      ban(cluster.haproxy(standby), "number", "4711");
      standby.start();

      awaitBans(cluster, 1);
      assertThat(serving.command("show table v4 key 192.0.2.8")).contains("gpt0=1");
      assertThat(leader.readDaemonLog()).doesNotContain("192.0.2.7");
    }
  }

  /** Such an entry is a ban for a rule with in_table, although it looks like a deleted one. */
  @Test
  void entryWithOnlyZerosIsStillReplicatedAfterAnUnbanAndAPurgeInAnotherTable() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (HaproxyCluster cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), SECTIONS)) {
      TestClusterMember leader = cluster.start();
      ban(cluster.haproxy(leader), "v4", "192.0.2.7");
      ban(cluster.haproxy(leader), "v4", "192.0.2.8");
      awaitBans(cluster, 2);
      leader.runCtl("unban", "192.0.2.7").assertSuccess();
      leader.runCtl("purge", "--address", "192.0.2.8", "--yes").assertSuccess();

      cluster.daemons().members().forEach(TestClusterMember::kill);
      // The next leader is unknown, so each balancer gets a key of its own.
      int key = 0;
      for (HaproxyProcess haproxy : cluster.proxies()) {
        assertThat(haproxy.command("set table number key " + ++key + " data.gpt0 0")).isBlank();
      }
      TestClusterMember next = cluster.daemons().start().awaitLeader();

      for (TestClusterMember standby : cluster.daemons().followers()) {
        await()
            .atMost(Duration.ofSeconds(30))
            .untilAsserted(
                () ->
                    assertThat(cluster.haproxy(standby).command("show table number"))
                        .as("the own entry and that of %s", next.name())
                        .doesNotContain("used:0", "used:1"));
      }
    }
  }

  @Test
  void purgeRemovesAnEntryThatOnlyABalancerWithoutItsDaemonHas() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (HaproxyCluster cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), SECTIONS)) {
      TestClusterMember leader = cluster.start();
      TestClusterMember standby = cluster.daemons().followers().get(0);
      ban(cluster.haproxy(leader), "text", "a-name-beyond-the-length");
      awaitBans(cluster, 1);
      standby.kill();
      HaproxyProcess alone = cluster.haproxy(standby);
      ban(alone, "v4", "192.0.2.7");
      ban(alone, "v4", "192.0.2.8");
      ban(alone, "number", "4711");

      assertThat(leader.runCtl("purge", "--address", "192.0.2.7").stdout())
          .startsWith("purged 0 records\n");
      assertThat(leader.runCtl("purge", "--key", "4711").stdout()).startsWith("purged 0 records\n");
      assertThat(leader.runCtl("purge", "--key", "a-name-beyond-the-length").stdout())
          .startsWith("purged 1 record: haproxy text 1\n");
      assertThat(leader.runCtl("purge", "--address", "192.0.2.8", "--older-than", "1h").stdout())
          .startsWith("purged 0 records\n");
      assertThat(leader.runCtl("purge", "--address", "192.0.2.8", "--scope", "v6").stdout())
          .startsWith("purged 0 records\n");
      standby.start();

      awaitBans(cluster, 1);
      assertThat(alone.command("show table v4 key 192.0.2.8")).contains("gpt0=1");
    }
  }

  @Test
  void commandsNameTheTablesInWhichHaproxyCannotDelete() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    String sections =
        SECTIONS + "backend tls\n  stick-table type binary len 2 size 1k expire 10m peers ssyncd\n";
    try (HaproxyCluster cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), sections)) {
      TestClusterMember leader = cluster.start();
      TestClusterMember standby = cluster.daemons().followers().get(0);

      assertThat(zeroed(leader, "unban", "a;b <<")).isEmpty();
      assertThat(zeroed(leader, "purge", "--address", "192.0.2.7")).isEmpty();
      assertThat(zeroed(leader, "purge", "--key", "cafe"))
          .isEqualTo("[{'table':'haproxy tls','undeletableKey':true,'withoutAdminSocket':[]}]");
      assertThat(leader.runCtl("unban", "a\\x0ab").assertSuccess().stdout())
          .contains("with a line break from: haproxy text\n", "in_table can match it");

      HaproxyProcess restricted = cluster.haproxy(standby);
      Path config = restricted.configFile();
      Files.writeString(config, Files.readString(config).replace("level admin", "level user"));
      restricted.reload();

      String expected =
          "[{'table':'haproxy v4','undeletableKey':false,'withoutAdminSocket':['%s']}]"
              .formatted(standby.name());
      for (TestClusterMember member : List.of(leader, standby)) {
        await()
            .atMost(Duration.ofSeconds(30))
            .until(
                () -> zeroed(member, "purge", "--key", "192.0.2.7", "--scope", "v4", "--dry-run"),
                expected::equals);
        assertThat(zeroed(member, "unban", "192.0.2.7", "--scope", "v4")).isEqualTo(expected);
      }
    }
  }

  /** Runs a command, and returns its field {@code zeroed} with single quotes. */
  private static String zeroed(TestClusterMember member, String... command) throws IOException {
    String[] args =
        Stream.concat(Stream.of("-o", "json"), Stream.of(command)).toArray(String[]::new);
    JsonNode report = new ObjectMapper().readTree(member.runCtl(args).assertSuccess().stdout());
    JsonSchema.of(command[0]).assertValid(report);
    return report.path("zeroed").toString().replace('"', '\'');
  }

  private static void awaitBans(HaproxyCluster cluster, int count) {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      await()
          .atMost(Duration.ofSeconds(30))
          .untilAsserted(() -> assertThat(bans(haproxy)).isEqualTo(count));
    }
  }
}
