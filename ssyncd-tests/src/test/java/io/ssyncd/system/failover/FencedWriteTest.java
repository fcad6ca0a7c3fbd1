package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Suspends a new leader with SIGSTOP while it restores records during its promotion, and resumes it
 * after another member has been elected. The deposed leader must stop writing.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("failover")
class FencedWriteTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int ENTRIES = 80;
  private static final int SESSIONS = 10_000;
  private static final int WRITTEN = 1_000;

  /**
   * A long session key prefix, so that only a few sessions fit into the buffer of Pound's socket.
   */
  private static final String CLIENT =
      "client-of-a-cookie-that-is-as-long-as-those-of-real-servers-are-";

  @TempDir Path dir;
  private BalancerNetwork network;
  private DaemonCluster cluster;

  @AfterEach
  void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  /**
   * The daemon writes xt_recent tables in name order. A named pipe "M" between the real tables "A"
   * and "Z" blocks the write halfway until the test opens the pipe.
   */
  @Test
  void deposedLeaderAbortsItsWriteToXtRecentTables() throws Exception {
    startWithKernelTables();
    TestClusterMember oldLeader = cluster.followers().get(0);
    Path pipe = oldLeader.directory().resolve("tables").resolve("M");
    ExternalCommand.run(List.of("mkfifo", pipe.toString())).assertSuccess();

    oldLeader.runCtl("switch", "master").assertSuccess();
    cluster.awaitThat(
        "the first table is written", () -> countKernelEntries(oldLeader, "A") == ENTRIES);
    assertThat(state(oldLeader)).isEqualTo("WRITING");
    oldLeader.suspend();
    TestClusterMember successor = cluster.awaitLeader();
    assertThat(successor).isNotSameAs(oldLeader);
    assertThat(countKernelEntries(successor, "A")).isEqualTo(ENTRIES);
    assertThat(countKernelEntries(successor, "Z")).isEqualTo(ENTRIES);

    oldLeader.resume();
    cluster.awaitThat("the old leader has heard of it", () -> isFollower(oldLeader));
    // Delete the pipe before closing it, because the daemon's next scan of the tables would block
    // on it again.
    try (OutputStream end = Files.newOutputStream(pipe, StandardOpenOption.WRITE)) {
      Files.delete(pipe);
    }
    cluster.awaitThat("its write has ended", () -> state(oldLeader).equals("FOLLOWER"));

    assertThat(countKernelEntries(oldLeader, "Z")).isZero();
    assertThat(oldLeader.readDaemonLog()).containsPattern("recent \\*: .* lost leadership");
    assertThat(sinkStatus(oldLeader).path("lastError").asText())
        .matches(
            "the write was interrupted (at table [MZ], after [12] of 3 tables|after 0 of 80 entries"
                + " of table Z)");

    JsonNode report =
        JSON.readTree(oldLeader.runCtl("-o", "json", "write", "recent").assertSuccess().stdout());
    assertThat(report.path("result").asText()).isEqualTo("ok");
    assertThat(countKernelEntries(oldLeader, "Z")).isEqualTo(ENTRIES);
    cluster.awaitRecordCount("recent", "Z", ENTRIES);
  }

  private void startWithKernelTables() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.createRecentTable("A", false);
      balancer.createRecentTable("Z", false);
    }
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .disableStandbySync()
            .onHosts(network.hosts())
            .enableXtRecentReplication();
    for (String name : List.of("lb1", "lb2", "lb3")) {
      Path tables = Files.createDirectories(dir.resolve(name).resolve("tables"));
      for (String table : List.of("A", "Z")) {
        // /proc/net resolves to the network namespace of the process that follows the link.
        Files.createSymbolicLink(tables.resolve(table), Path.of("/proc/net/xt_recent", table));
      }
      spec.addMemberConfigLine(name, "recent.proc-dir = \"" + tables + "\"");
    }
    cluster = spec.build();
    TestClusterMember leader = cluster.start().awaitLeader();
    for (String table : List.of("A", "Z")) {
      for (int i = 1; i <= ENTRIES; i++) {
        Files.writeString(
            network.namespaceOf(leader).recentTablesDirectory().resolve(table),
            "+203.0.113." + i + "\n");
      }
    }
    cluster.awaitRecordCount("recent", "A", ENTRIES);
    cluster.awaitRecordCount("recent", "Z", ENTRIES);
  }

  /**
   * The simulated Pound stalls after a fixed number of sessions, which blocks the new leader in the
   * middle of its write.
   */
  @Test
  void leaderStopsWritingSessionsToPoundWhenDeposedMidway() throws Exception {
    cluster =
        ClusterSpec.inDirectory(dir).disableStandbySync().addFarm("f1", Farms.LONG_TTL).build();
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    leader.pound("f1").simulateClientRequests(CLIENT, SESSIONS);
    cluster.awaitSessionCount("f1", SESSIONS);
    TestClusterMember oldLeader = cluster.followers().get(0);
    oldLeader.pound("f1").runSimulatorCommand("stall-after " + WRITTEN);

    oldLeader.runCtl("switch", "master").assertSuccess();
    cluster.awaitThat(
        "Pound stands still in the middle", () -> poundWriteCount(oldLeader) >= WRITTEN);
    assertThat(state(oldLeader)).isEqualTo("WRITING");
    oldLeader.suspend();
    TestClusterMember successor = cluster.awaitLeader();
    assertThat(successor).isNotSameAs(oldLeader);
    final List<String> all = successor.pound("f1").sessions();
    assertThat(all).hasSize(SESSIONS);

    oldLeader.resume();
    cluster.awaitThat("the old leader has heard of it", () -> isFollower(oldLeader));
    cluster.awaitThat("its write has ended", () -> state(oldLeader).equals("FOLLOWER"));
    assertThat(sinkStatus(oldLeader).path("lastError").asText())
        .contains(" of " + SESSIONS + " sessions were");
    oldLeader.pound("f1").runSimulatorCommand("resume");

    // Pound also applies the sessions that were still in its socket buffer when the daemon was
    // suspended.
    JsonNode report =
        JSON.readTree(oldLeader.runCtl("-o", "json", "write", "http").assertSuccess().stdout());
    JsonNode scope = report.path("scopes").path(0);
    assertThat(scope.path("applied").asInt()).as("left over by the old leader").isPositive();
    assertThat(scope.path("applied").asInt() + scope.path("unchanged").asInt()).isEqualTo(SESSIONS);
    assertThat(oldLeader.pound("f1").sessions()).isEqualTo(all);
  }

  private static long poundWriteCount(TestClusterMember member) {
    try {
      return Long.parseLong(member.pound("f1").process().readStatistic("writes"));
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  private long countKernelEntries(TestClusterMember member, String table) {
    try {
      return Files.readAllLines(network.namespaceOf(member).recentTablesDirectory().resolve(table))
          .size();
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  private static String state(TestClusterMember member) {
    return member.status().map(status -> status.path("state").asText()).orElse("");
  }

  private static JsonNode sinkStatus(TestClusterMember member) {
    return member.status().orElseThrow().path("sinks").path(0);
  }

  private static boolean isFollower(TestClusterMember member) {
    return member.status().filter(s -> s.path("role").asText().equals("follower")).isPresent();
  }
}
