package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.mishap.TmpfsDisk;
import io.ssyncd.testkit.release.ControlSocketRequests;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Takes the last block of each member's data directory, while real HAProxys serve clients. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class FullDiskBalancersTest {
  private static final String RATES =
      """
      backend rates
        stick-table %1$s
      backend rates.others
        stick-table %1$s
      """
          .formatted("type string len 32 size 1k expire 5m peers ssyncd store http_req_cnt");
  private static final String STICKY =
      HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a", "b", "c");
  private static final String BANS =
      """
      backend bans
        stick-table type string len 32 size 1k expire 30m peers ssyncd store gpt0
      """;
  private static final List<String> CLIENTS = HaproxyProcess.cookies(0, 100);
  private static final Pattern METRICS_PORT = Pattern.compile("status page on port (\\d+)");

  @TempDir Path dir;
  private final Map<TestClusterMember, TmpfsDisk> disks = new HashMap<>();

  /** The server of each client that came while nothing could be committed. */
  private final Map<String, String> uncommittedClients = new HashMap<>();

  private HaproxyCluster cluster;
  private List<TestClusterMember> members;

  @BeforeEach
  void requireHaproxyAndRoot() {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "only root can mount a small file system");
  }

  @AfterEach
  void stop() {
    if (cluster != null) {
      cluster.close();
    }
    disks.values().forEach(TmpfsDisk::close);
  }

  private TestClusterMember start(String sections, String setting) throws IOException {
    create(sections, setting);
    for (TestClusterMember member : members) {
      disks.put(member, new TmpfsDisk(member.dataDirectory(), 1L << 30));
    }
    return cluster.start();
  }

  private void create(String sections, String setting) throws IOException {
    cluster =
        new HaproxyCluster(
            ClusterSpec.inDirectory(dir)
                .useProductionElectionTimeout()
                .addConfigLine("metrics.listen = \"127.0.0.1:0\"")
                .addConfigLine(setting),
            sections);
    members = cluster.daemons().members();
  }

  /** A thin volume whose pool is full reports free space, and fails only the flushes. */
  @Test
  void balancerServesHoweverOftenItsFlushesFail() throws Exception {
    create(RATES + BANS + STICKY, "haproxy { mode = active-active, summed-tables = [rates] }");
    TestClusterMember thin = members.get(0);
    Path volume = Files.createDirectories(thin.dataDirectory());
    Path image = dir.resolve("pool/thin.img");
    TmpfsDisk pool = new TmpfsDisk(dir.resolve("pool"), 1L << 30);
    disks.put(thin, pool);
    // Without a journal, a failed write does not turn the file system read-only.
    String mount =
        "mkfs.ext4 -q -b 4096 -O ^has_journal $0 768M && mount -o loop,errors=continue $0 $1";
    assumeTrue(
        shell(mount, image, volume),
        "NOT TESTED: a failed flush, because no loop device can be mounted");
    try {
      Files.delete(volume.resolve("lost+found"));
      List<String> servers = populate(cluster.start());
      for (int round = 1; round <= 2; round++) {
        // The log's preallocated blocks return to the pool, so that the next flushes need new ones.
        assertThat(
                shell("fsfreeze -f $1 && fallocate --dig-holes $0; fsfreeze -u $1", image, volume))
            .isTrue();
        pool.useUpAllFreeSpace();
        commitUntilHalt(thin, round);
        awaitPause(thin);

        assertRefilled(thin, servers);
        assertCountersAreSummed("round-" + round);
        HaproxyProcess source = cluster.haproxy(thin);
        String ban = "table bans key round-" + round;
        assertThat(source.command("set " + ban + " data.gpt0 1")).isBlank();
        for (HaproxyProcess haproxy : cluster.proxies()) {
          eventually(() -> assertThat(haproxy.command("show " + ban)).contains("gpt0=1"));
        }
        assertThat(thin.hasWarning("disk-full")).isTrue();

        pool.restoreFreeSpace();
        cluster.awaitHealthy();
        eventually(
            () -> assertThat(committed(thin, "bans")).isEqualTo(committed(members.get(1), "bans")));
      }
    } finally {
      assertThat(shell("umount --lazy $1", image, volume)).isTrue();
    }
  }

  private void commitUntilHalt(TestClusterMember member, int halts) {
    Pattern halt = Pattern.compile("The Raft log is halting");
    AtomicInteger tag = new AtomicInteger();
    eventually(
        () -> {
          for (int i = 0; i < 20; i++) {
            String ban = "set table bans key load-" + i + " data.gpt0 " + tag.incrementAndGet();
            assertThat(cluster.haproxy(members.get(1)).command(ban)).isBlank();
          }
          assertThat(halt.matcher(member.readDaemonLog()).results()).hasSize(halts);
        });
  }

  private static boolean shell(String script, Path image, Path volume) {
    return ExternalCommand.run(List.of("sh", "-c", script, image.toString(), volume.toString()))
            .exitCode()
        == 0;
  }

  @Test
  void activeBalancersAreRefilledAndShareEntriesAndCounters() throws Exception {
    TestClusterMember leader =
        start(RATES + BANS + STICKY, "haproxy { mode = active-active, summed-tables = [rates] }");
    List<String> servers = populate(leader);

    fill(leader);
    assertRefilled(leader, servers);
    assertCountersAreSummed("one-full");

    for (TestClusterMember member : members) {
      if (member != leader) {
        fill(member);
      }
    }
    assertCountersAreSummed("all-full");
    for (TestClusterMember member : members) {
      assertNewClientAndBanAreShared(member, "all-full-" + member.name());
    }
    restartWithoutState(leader);
    assertRefilled(leader, servers);
    assertCountersAreSummed("restarted");
    assertNewClientAndBanAreShared(leader, "restarted");
    assertNoneIsWithdrawn();

    assertResumes();
  }

  @Test
  void activeAndStandbyBalancersAreRefilledAndShareEntries() throws Exception {
    TestClusterMember first = start(BANS + STICKY, "haproxy.mode = active-standby");
    List<String> servers = populate(first);

    TestClusterMember follower = cluster.daemons().followers().get(0);
    fill(follower);
    assertRefilled(follower, servers);
    eventually(() -> assertThat(status(first)).contains(follower.name() + " reports disk-full"));

    fill(first);
    assertRefilled(first, servers);
    TestClusterMember last =
        members.stream().filter(each -> each != first && each != follower).findAny().orElseThrow();
    eventually(() -> assertThat(status(last)).contains("The disk is full on"));
    assertNewClientAndBanAreShared(first, "majority-full");

    fill(last);
    restartWithoutState(first);
    assertRefilled(first, servers);
    assertNewClientAndBanAreShared(first, "restarted");
    assertNoneIsWithdrawn();

    assertResumes();
  }

  private List<String> populate(TestClusterMember through) throws IOException {
    List<String> servers = cluster.haproxy(through).visit(CLIENTS);
    cluster.daemons().awaitRecordCount("haproxy", "shop", CLIENTS.size());
    cluster.proxies().forEach(each -> cluster.awaitEntries(each, "shop", CLIENTS.size()));
    return servers;
  }

  private void fill(TestClusterMember member) throws Exception {
    disks.get(member).useUpAllFreeSpace();
    awaitPause(member);
  }

  private void awaitPause(TestClusterMember member) {
    cluster.daemons().awaitThat("a paused log", () -> member.hasWarning("disk-full"));
    eventually(() -> assertThat(status(member)).contains("NO QUORUM: This member's disk is full"));
  }

  /** Only the stored log can then supply the committed entries. */
  private void restartWithoutState(TestClusterMember member) throws Exception {
    member.kill();
    cluster.haproxy(member).close();
    cluster.haproxy(member).start();
    member.start();
    awaitPause(member);
    cluster.awaitEntries(cluster.haproxy(member), "shop", CLIENTS.size());
  }

  private void assertRefilled(TestClusterMember member, List<String> servers) throws IOException {
    HaproxyProcess haproxy = cluster.haproxy(member);
    haproxy.close();
    cluster.awaitEntries(haproxy.start(), "shop", CLIENTS.size());
    haproxy.reload();
    cluster.awaitEntries(haproxy, "shop", CLIENTS.size());
    assertThat(haproxy.visit(CLIENTS)).isEqualTo(servers);
    uncommittedClients.keySet().forEach(client -> awaitEntryAndBan(haproxy, client));
  }

  private void assertNewClientAndBanAreShared(TestClusterMember origin, String client)
      throws IOException {
    HaproxyProcess source = cluster.haproxy(origin);
    uncommittedClients.put(client, source.visit(List.of(client)).get(0));
    assertThat(source.command("set table bans key " + client + " data.gpt0 1")).isBlank();
    cluster.proxies().forEach(haproxy -> awaitEntryAndBan(haproxy, client));
    for (TestClusterMember member : members) {
      assertThat(committed(member, "shop")).doesNotContainKey(client);
      assertThat(committed(member, "bans")).isEmpty();
    }
  }

  /** Sends no request, because that would create the entry. */
  private void awaitEntryAndBan(HaproxyProcess haproxy, String client) {
    eventually(
        () -> {
          assertThat(haproxy.command("show table shop key " + client))
              .as("%s", haproxy.configFile())
              .contains("server_key=" + uncommittedClients.get(client));
          assertThat(haproxy.command("show table bans key " + client))
              .as("%s", haproxy.configFile())
              .contains("gpt0=1");
        });
  }

  /** Returns the text of each record of a table in the member's replica, by key. */
  private static Map<String, String> committed(TestClusterMember member, String table) {
    ObjectNode request =
        newRequest("show").put("kind", "haproxy").put("scope", table).put("reveal", true);
    return ControlSocketRequests.send(member, request).items().stream()
        .collect(
            Collectors.toMap(
                item -> item.path("key").asText(), item -> item.path("text").asText()));
  }

  private void assertCountersAreSummed(String key) throws IOException {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      assertThat(haproxy.command("set table rates key " + key + " data.http_req_cnt 7")).isBlank();
    }
    for (HaproxyProcess haproxy : cluster.proxies()) {
      eventually(
          () ->
              assertThat(haproxy.command("show table rates.others key " + key))
                  .contains("http_req_cnt=14"));
    }
  }

  private void assertNoneIsWithdrawn() {
    eventually(
        () -> {
          List<String> ranks = new ArrayList<>();
          for (TestClusterMember member : members) {
            String port =
                METRICS_PORT
                    .matcher(member.readDaemonLog())
                    .results()
                    .reduce((earlier, later) -> later)
                    .orElseThrow()
                    .group(1);
            HttpURLConnection check =
                (HttpURLConnection)
                    URI.create("http://127.0.0.1:" + port + "/ready").toURL().openConnection();
            assertThat(check.getResponseCode()).as(member.name()).isEqualTo(200);
            ranks.add(check.getHeaderField("ssyncd-rank"));
            check.disconnect();
          }
          assertThat(ranks).doesNotContainNull().containsOnly(ranks.get(0));
        });
  }

  /** The clients and bans of the outage are committed afterwards, by the same processes. */
  private void assertResumes() throws IOException {
    for (TmpfsDisk disk : disks.values()) {
      disk.restoreFreeSpace();
    }
    cluster.awaitHealthy();
    cluster
        .daemons()
        .awaitRecordCount("haproxy", "shop", CLIENTS.size() + uncommittedClients.size());
    cluster.daemons().awaitRecordCount("haproxy", "bans", uncommittedClients.size());
    for (TestClusterMember member : members) {
      for (String client : uncommittedClients.keySet()) {
        assertThat(committed(member, "shop").get(client))
            .contains("server=" + uncommittedClients.get(client) + ",");
        assertThat(committed(member, "bans").get(client)).contains("gpt0=1");
        awaitEntryAndBan(cluster.haproxy(member), client);
      }
      assertThat(member.readDaemonLog())
          .contains("The Raft log resumes")
          .doesNotContain("halting", "\tat ");
    }
  }

  private static String status(TestClusterMember member) {
    return member.runCtl("status").stdout().replaceAll("\\s+", " ");
  }

  private static void eventually(ThrowingRunnable assertion) {
    Awaitility.await().atMost(DaemonCluster.TIMEOUT).untilAsserted(assertion);
  }
}
