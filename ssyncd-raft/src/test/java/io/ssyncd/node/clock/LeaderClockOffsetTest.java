package io.ssyncd.node.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Role;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.members.StatusMessages;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LeaderClockOffsetTest {
  private static final Duration ERROR = Duration.ofMillis(2);

  private long wallMs = 1_800_000_000_000L;
  private long steadyMs = 5_000;
  private final List<Long> reportedOffsetsMs = new ArrayList<>();

  /** Simulated scheduling delays, one before each of the next wall-clock readings. */
  private final Deque<Duration> pauses = new ArrayDeque<>();

  private final HostClock host =
      new HostClock(this::readWallClockMs, () -> TimeUnit.MILLISECONDS.toNanos(steadyMs));
  private final LeaderClockOffset clock = new LeaderClockOffset(host, this::recordOffset);

  private long readWallClockMs() {
    Duration pause = pauses.poll();
    if (pause != null) {
      advanceClocks(pause);
    }
    return wallMs;
  }

  private void recordOffset() {
    reportedOffsetsMs.add(clock.aheadMs(Kind.RECENT));
  }

  private static ClusterMemberView.MemberInfo member(
      String name, Role role, NodeState state, Duration ahead) {
    return member(name, role, state, new ClockOffset(ahead, ERROR));
  }

  private static ClusterMemberView.MemberInfo member(
      String name, Role role, NodeState state, ClockOffset estimate) {
    MemberStatusMessage statusMessage =
        StatusMessages.of(
            1,
            state,
            false,
            false,
            0,
            MemberReadiness.of(Map.of()),
            new TreeMap<>(),
            0,
            null,
            Set.of(),
            new TreeMap<>(),
            new TreeMap<>());
    return new ClusterMemberView.MemberInfo(
        new LogMember(name, "10.0.0.1:7777", false, true, role, true, estimate, null),
        statusMessage);
  }

  private void observeIngestingLeader(String name, Duration ahead) {
    clock.updateClockOffsetEstimates(
        List.of(member(name, Role.LEADER, NodeState.INGESTING, ahead)), "me");
  }

  private void observeEstimate(int aheadMs, int errorMs) {
    ClockOffset estimate = new ClockOffset(Duration.ofMillis(aheadMs), Duration.ofMillis(errorMs));
    clock.updateClockOffsetEstimates(
        List.of(member("a", Role.LEADER, NodeState.INGESTING, estimate)), "me");
  }

  private void observeNoLeader(String former, Duration ahead) {
    clock.updateClockOffsetEstimates(
        List.of(member(former, Role.FOLLOWER, NodeState.FOLLOWER, ahead)), "me");
  }

  private void advanceClocks(Duration time) {
    wallMs += time.toMillis();
    steadyMs += time.toMillis();
  }

  @Test
  void tracksClockOffsetAcrossLeaderChange() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    assertThat(clock.aheadMs(Kind.RECENT)).isEqualTo(30_000);
    observeIngestingLeader("b", Duration.ofSeconds(-2));
    assertThat(clock.aheadMs(Kind.RECENT)).isEqualTo(-2_000);
    assertThat(reportedOffsetsMs).containsExactly(30_000L, -2_000L);
  }

  @Test
  void ignoresNewLeadersClockDuringPromotion() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    clock.updateClockOffsetEstimates(
        List.of(member("b", Role.LEADER, NodeState.WRITING, Duration.ofSeconds(7))), "me");
    assertThat(clock.aheadMs(Kind.RECENT)).isEqualTo(30_000);
  }

  @Test
  void offsetWithinTheMeasurementErrorCountsAsZero() {
    observeIngestingLeader("a", LeaderClockOffset.MIN_CORRECTION);
    assertThat(clock.aheadMs(Kind.RECENT)).isZero();
    assertThat(reportedOffsetsMs).isEmpty();
  }

  @Test
  void ignoresSmallChangesOfTheOffsetEstimate() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    observeIngestingLeader("a", Duration.ofMillis(30_004));
    assertThat(reportedOffsetsMs).containsExactly(30_000L);
    observeIngestingLeader("a", Duration.ofMillis(30_006));
    assertThat(reportedOffsetsMs).containsExactly(30_000L, 30_006L);
  }

  @Test
  void compensatesForLocalClockJumpWhileThereIsNoLeader() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    advanceClocks(Duration.ofHours(1));
    // The former leader returns as a follower, with its clock corrected.
    observeNoLeader("a", Duration.ZERO);
    assertThat(clock.aheadMs(Kind.RECENT)).isEqualTo(30_000);
    wallMs += 10_000;
    observeNoLeader("a", Duration.ofSeconds(-10));
    assertThat(clock.aheadMs(Kind.RECENT)).as("ours was set 10 s forward").isEqualTo(20_000);
  }

  @Test
  void offsetIsZeroAfterSwitchingToTheLocalClock() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    clock.switchToLocalClock();
    observeNoLeader("a", Duration.ofSeconds(30));
    assertThat(clock.aheadMs(Kind.RECENT)).isZero();
    observeIngestingLeader("b", Duration.ofSeconds(3));
    assertThat(clock.aheadMs(Kind.RECENT)).isEqualTo(3_000);
  }

  /**
   * After the leader's clock jumps, its old timestamps are right and its new ones are an hour off,
   * so no single offset fits both.
   */
  @Test
  void measuredOffsetStaysUnchangedWhenLeadersClockJumps() {
    observeIngestingLeader("a", Duration.ZERO);
    advanceClocks(Duration.ofSeconds(1));
    observeIngestingLeader("a", Duration.ofHours(1));
    assertThat(clock.aheadMs(Kind.RECENT)).isZero();
    observeIngestingLeader("a", Duration.ofHours(1));
    assertThat(clock.aheadMs(Kind.RECENT)).isZero();
    observeIngestingLeader("b", Duration.ofSeconds(3));
    assertThat(clock.aheadMs(Kind.RECENT)).as("of the next one").isEqualTo(3_000);
  }

  /**
   * Regression test: on a busy host, members that shared one clock measured offsets of 165 and 298
   * ms.
   */
  @Test
  void threadPauseBetweenClockReadingsDoesNotChangeTheOffset() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    pauses.addAll(List.of(Duration.ofMillis(165), Duration.ofMillis(298)));
    observeIngestingLeader("a", Duration.ofSeconds(30));
    assertThat(pauses).isEmpty();
    for (int i = 0; i < 20; i++) {
      pauses.add(Duration.ofMillis(100));
    }
    observeIngestingLeader("a", Duration.ofSeconds(30));
    pauses.clear();
    observeIngestingLeader("a", Duration.ofSeconds(30));
    assertThat(reportedOffsetsMs).containsExactly(30_000L);
  }

  @Test
  void localClockStepAdjustsLeaderClockOffset() {
    observeIngestingLeader("a", Duration.ofSeconds(30));
    wallMs += 10_000;
    observeIngestingLeader("a", Duration.ofSeconds(20));
    assertThat(clock.aheadMs(Kind.RECENT)).isEqualTo(20_000);
  }

  /**
   * Regression test: an imprecise clock estimate under load caused all kernel entries to be
   * rewritten, and rewritten again after the load ended.
   */
  @Test
  void keepsPreciseClockOffsetWhenLessPreciseMeasurementArrives() {
    observeEstimate(28, 2);
    for (int i = 0; i < 50; i++) {
      advanceClocks(Duration.ofSeconds(1));
      observeEstimate(5, 26);
    }
    observeEstimate(29, 2);
    assertThat(reportedOffsetsMs).containsExactly(28L);
  }

  /**
   * Clocks drift, so a recent imprecise estimate eventually becomes better than an old precise one.
   */
  @Test
  void newerEstimateEventuallyReplacesMorePreciseOne() {
    observeEstimate(28, 2);
    advanceClocks(LeaderClockOffset.ESTIMATE_RETENTION);
    observeEstimate(5, 26);
    assertThat(reportedOffsetsMs).containsExactly(28L, 0L);
  }

  @Test
  void newerClockOffsetWinsWhenMeasurementsConflict() {
    observeEstimate(28, 2);
    advanceClocks(Duration.ofSeconds(1));
    observeEstimate(100, 26);
    assertThat(reportedOffsetsMs).containsExactly(28L, 100L);
  }
}
