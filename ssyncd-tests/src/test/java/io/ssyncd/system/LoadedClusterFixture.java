package io.ssyncd.system;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.CommittedSessionKeyCollector;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SteadyClientTraffic;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class for fault tests. Runs three daemons with production JVM flags, timeouts and fsync
 * under continuous client traffic, and records which sessions were acknowledged.
 */
@ExtendWith(ShowsLogsOnFailure.class)
public abstract class LoadedClusterFixture {
  private static final int CLIENTS_PER_SECOND = 100;

  @TempDir Path dir;
  public DaemonCluster cluster;
  public SteadyClientTraffic clients;
  public final CommittedSessionKeyCollector acknowledged = new CommittedSessionKeyCollector();
  public final PauseDurations pauses = new PauseDurations();

  @BeforeEach
  void start() {
    cluster =
        ClusterSpec.inDirectory(dir)
            .useProductionElectionTimeout()
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "")
            .addFarm("f1", Farms.LONG_TTL)
            .build();
    cluster.startPounds().start();
    clients = new SteadyClientTraffic(cluster, "f1", CLIENTS_PER_SECOND);
  }

  @AfterEach
  void stop() {
    acknowledged.close();
    cluster.close();
  }

  /**
   * Call after the leader has failed. Returns the time in nanoseconds at which the first session
   * that was created after this call is acknowledged, which only a successor can do.
   */
  public long awaitFirstAcknowledgedNanos(List<TestClusterMember> followers) {
    clients.startAt(followers);
    return cluster.await(
        "a client of the next leader acknowledged",
        () ->
            followers.stream()
                .map(
                    one ->
                        acknowledged.earliestCommitTimeNanos(clients.currentSessionKeyPrefix(one)))
                .filter(OptionalLong::isPresent)
                .map(OptionalLong::getAsLong)
                .findFirst());
  }
}
