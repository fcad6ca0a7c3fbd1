package io.ssyncd.system.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestReporter;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Kills and restarts a member while every member receives 200 connections a second from a
 * non-member address. The time to catch up is reported but not asserted.
 */
@Tag("security")
@ExtendWith(ShowsLogsOnFailure.class)
class FloodedClusterTest {
  private static final String ELSEWHERE = "127.0.0.9";
  private static final int SESSIONS = 1000;

  /**
   * The first bytes of a plain-text handshake that is never completed. {@link #TLS} is the TLS
   * equivalent.
   */
  private static final byte[] PLAIN = {0, 40, 0x73, 0x73};

  private static final byte[] TLS = {0x16, 3, 1, 2, 0, 1};

  @TempDir Path dir;

  /**
   * Connections from an address in {@code cluster.allow} pass the address filter and then stall in
   * the handshake.
   */
  @ParameterizedTest(name = "TLS {0}, from an allowed address {1}")
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void restartedMemberCatchesUpDuringConnectionFlood(
      boolean tls, boolean allowed, TestReporter reporter) {
    ClusterSpec spec = ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE);
    if (tls) {
      spec.enableTls();
    }
    if (allowed) {
      spec.addConfigLine("cluster.allow = [\"" + ELSEWHERE + "\"]");
    }
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SESSIONS);
      cluster.awaitSessionCount("f1", SESSIONS);
      TestClusterMember restarted = cluster.followers().get(0);
      try (ConnectionFlood flood =
          ConnectionFlood.start(cluster.members(), ELSEWHERE, tls ? TLS : PLAIN)) {
        cluster.awaitThat("the flood is there", () -> flood.connectionCount() > 1000);
        restarted.kill();
        leader.pound("f1").simulateClientRequests("meanwhile-", SESSIONS);

        long began = System.nanoTime();
        restarted.start();
        cluster.awaitThat("it answers", () -> restarted.status().isPresent());
        Duration up = Duration.ofNanos(System.nanoTime() - began);
        cluster.awaitSessionCount("f1", 2 * SESSIONS);
        cluster.awaitThat(
            "all are in sync",
            () ->
                cluster.statuses().stream().allMatch(status -> status.path("inSync").asBoolean()));
        Duration took = Duration.ofNanos(System.nanoTime() - began);

        reporter.publishEntry(
            "back in sync after", took.toMillis() + " ms, of these up after " + up.toMillis());
        assertThat(cluster.awaitLeader()).isSameAs(leader);
      }
    }
  }
}
