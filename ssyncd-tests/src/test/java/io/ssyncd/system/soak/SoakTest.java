package io.ssyncd.system.soak;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs 30 minutes of traffic with a fault every 30 seconds. No committed session may be lost,
 * commits may not stall, and resource usage may not grow.
 *
 * <p>One leader may commit nothing for at most 1 s. A separate Pound creates 20 sessions a second,
 * because expiry sweeps and throttled refreshes can leave the main farm with nothing to commit for
 * seconds.
 *
 * <p>{@code ssyncd.soak.minutes} sets the duration. {@code ssyncd.seed} repeats the sequence of
 * faults, but not the election results. The statistics appear in the test's output.
 */
@Tag("soak")
@ExtendWith(ShowsLogsOnFailure.class)
class SoakTest {
  private static final Logger log = LoggerFactory.getLogger(SoakTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final Duration LENGTH =
      Duration.ofMinutes(Integer.getInteger("ssyncd.soak.minutes", 30));
  private static final Duration FAULT_EVERY = Duration.ofSeconds(30);

  /** The delay between a fault and a resource sample. By then, no daemon is suspended any more. */
  private static final Duration SAMPLE_AFTER_FAULT = Duration.ofSeconds(20);

  private static final Duration SAMPLE_EVERY = Duration.ofMinutes(1);

  /**
   * The longest time by which a fault may be postponed while the cluster recovers from the previous
   * fault.
   */
  private static final Duration RECOVERY = Duration.ofMinutes(1);

  private static final Duration LONGEST_STALL = Duration.ofSeconds(1);

  /**
   * The time allowed for all sessions to expire. It covers the session TTL, a grace period of 180 s
   * for sessions that no Pound deletes, and their removal at 10,000 sessions every 30 s.
   */
  private static final Duration DRAIN = Duration.ofMinutes(12);

  private static final Duration TICK = Duration.ofMillis(50);

  @TempDir Path dir;

  private DaemonCluster cluster;
  private SoakMonitor monitor;
  private SoakFaultInjector faults;
  private SoakTraffic traffic;
  private final SoakResourceUsage resourceUsage = new SoakResourceUsage();
  private CompletableFuture<Void> sampling = CompletableFuture.completedFuture(null);
  private long start;
  private long nextFault;
  private long nextSample;
  private boolean marking;

  @Test
  @Timeout(value = 5, unit = TimeUnit.HOURS)
  void survivesRandomFaultsWithoutDataLossStallsOrLeaks() {
    log.info("-Dssyncd.seed={} -Dssyncd.soak.minutes={}", SEED, LENGTH.toMinutes());
    cluster =
        ClusterSpec.inDirectory(dir)
            .useProductionElectionTimeout()
            .addFarm(SoakTraffic.FARM, SoakTraffic.FARM_SPEC)
            .addFarm(SoakTraffic.MARKER_FARM, "2x86400")
            .addFarm(SoakTraffic.PULSE_FARM, "2x75")
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "-Xlog:gc:stdout:time")
            .build();
    try (DaemonCluster closed = cluster) {
      closed.startPounds().start().awaitLeader();
      SoakMonitor.Gap stall;
      try (SoakTimeline timeline = new SoakTimeline(dir);
          SoakMonitor started = SoakMonitor.start(cluster, SoakTraffic.FARM, timeline)) {
        monitor = started;
        traffic = new SoakTraffic(timeline);
        faults = new SoakFaultInjector(cluster, monitor, SEED);
        soak();
        stall = monitor.longestCommitStall();
      }
      traffic.stop();
      sampling.join();
      report();
      assertNothingIsLost();
      assertAllSessionsExpire();
      assertThat(
              resourceUsage.findGrowingResources(
                  faults.longLivedMember().name(), LENGTH.toSeconds()))
          .isEmpty();
      assertThat(stall.length())
          .as("the commit gap of %s; the output has its timeline", stall)
          .isLessThanOrEqualTo(LONGEST_STALL);
    }
  }

  private void soak() {
    cluster.awaitThat("a leader is seen", () -> leader().isPresent());
    monitor.reset();
    start = System.nanoTime();
    nextFault = start + FAULT_EVERY.toNanos();
    nextSample = start + SAMPLE_AFTER_FAULT.toNanos();
    long end = start + LENGTH.toNanos();
    Awaitility.await()
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(TICK)
        .atMost(LENGTH.plus(RECOVERY.multipliedBy(2)))
        .until(() -> tick() && System.nanoTime() - end >= 0);
  }

  /**
   * Advances the traffic, faults and sampling by one step. Returns whether the cluster has fully
   * recovered and no marker sessions await their commit.
   */
  private boolean tick() {
    faults.tick();
    Optional<TestClusterMember> leader = leader();
    leader
        .filter(member -> !faults.isSuspended(member))
        .ifPresent(member -> traffic.tick(member, !faults.isIdle()));
    boolean recovered = faults.isIdle() && monitor.allMembersFollowLeader();
    long late = System.nanoTime() - nextFault;
    if (late >= 0 && recovered && leader.isPresent()) {
      injectFaultAfterMarkersCommit(leader.get());
    }
    assertThat(Duration.ofNanos(late))
        .withFailMessage(
            () ->
                "not whole after a fault: "
                    + monitor.report()
                    + cluster.describeMemberStatusesAndLogTails())
        .isLessThan(RECOVERY);
    if (recovered && System.nanoTime() - nextSample >= 0 && sampling.isDone()) {
      sample();
    }
    // This tick may have injected a fault after it found the cluster recovered.
    return recovered && !marking && faults.isIdle();
  }

  /**
   * Before each fault, asserts that the leader's Pound has all earlier marker sessions, and creates
   * new ones. A later call injects the fault once the new markers are committed.
   */
  private void injectFaultAfterMarkersCommit(TestClusterMember leader) {
    if (!marking) {
      assertThat(traffic.missingMarkers(leader)).as("marks missing at " + leader.name()).isEmpty();
      traffic.createMarkerSessions(leader);
      marking = true;
    } else if (traffic.confirmMarkers(sessionCount(leader, SoakTraffic.MARKER_FARM))) {
      marking = false;
      nextFault += FAULT_EVERY.toNanos();
      faults.injectFault(leader);
    }
  }

  private void sample() {
    nextSample += SAMPLE_EVERY.toNanos();
    long seconds = Duration.ofNanos(System.nanoTime() - start).toSeconds();
    String leader = monitor.leader().orElse("");
    record Taken(TestClusterMember member, long pid) {}
    var processes =
        cluster.members().stream().map(m -> new Taken(m, m.daemonProcess().pid())).toList();
    sampling =
        CompletableFuture.runAsync(
            () ->
                processes.forEach(
                    one ->
                        resourceUsage.sample(
                            one.member,
                            one.pid,
                            seconds,
                            one.member.name().equals(leader),
                            sessionCount(one.member, SoakTraffic.FARM))));
  }

  private Optional<TestClusterMember> leader() {
    return monitor.leader().map(cluster::member).filter(TestClusterMember::isAlive);
  }

  private int sessionCount(TestClusterMember member, String farm) {
    return monitor.status(member.name()).map(status -> sessionCount(status, farm)).orElse(0);
  }

  private static int sessionCount(JsonNode status, String farm) {
    return status.path("sessions").path("http").path(farm).asInt();
  }

  private void report() {
    log.info(
        "\n-Dssyncd.seed={} -Dssyncd.soak.minutes={}\nfaults {}{}{}{}",
        SEED,
        LENGTH.toMinutes(),
        faults.report(),
        traffic.report(),
        monitor.report(),
        resourceUsage.formatTable());
  }

  private void assertNothingIsLost() {
    TestClusterMember leader = cluster.awaitLeader();
    cluster.awaitThat(
        "all tables are equal, and hold what the leader's Pound does; what expired as well",
        () -> {
          JsonNode status = cluster.awaitReplicatedStateConvergence();
          return sessionCount(status, SoakTraffic.FARM)
              >= leader.pound(SoakTraffic.FARM).sessions().size();
        });
    JsonNode equal =
        cluster.awaitRecordCount("http", SoakTraffic.MARKER_FARM, traffic.markerCount());
    log.info("all equal: {} {}", equal.path("sessions").path("http"), equal.path("digest"));
    assertThat(traffic.missingMarkers(leader)).as("marks missing at " + leader.name()).isEmpty();
  }

  /**
   * Asserts that every traffic session eventually expires from the replicated state, while the
   * marker sessions remain.
   */
  private void assertAllSessionsExpire() {
    Awaitility.await()
        .pollInSameThread()
        .atMost(DRAIN)
        .untilAsserted(
            () ->
                assertThat(cluster.statuses())
                    .hasSameSizeAs(cluster.members())
                    .allMatch(status -> sessionCount(status, SoakTraffic.FARM) == 0));
    cluster.awaitRecordCount("http", SoakTraffic.MARKER_FARM, traffic.markerCount());
  }
}
