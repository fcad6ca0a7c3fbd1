package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class VipRefusalDetectorTest {
  private static final Duration PATIENCE = VipRefusalDetector.VRRP_STATE_DELAY;
  private final VrrpStateTracker states = new VrrpStateTracker(List.of());
  private final VipRefusalDetector refusal = new VipRefusalDetector(states, true);
  private String obstacle;
  private long nowNanos;

  private void reportState(VrrpState state, int priority) {
    states.update(new VrrpLine(false, "VI_1", state, priority));
  }

  private String reason(int told, Duration later) {
    nowNanos += later.toNanos();
    return refusal.reason(told, obstacle, nowNanos);
  }

  /**
   * Returns why keepalived refuses the VIP, after the current VRRP state has lasted long enough to
   * count.
   */
  private String settled(int told) {
    String unused = reason(told, Duration.ZERO);
    return reason(told, PATIENCE);
  }

  @Test
  void aFaultCountsOnceItPersistsAndClearsWithTheNextStateChange() {
    reportState(VrrpState.FAULT, 103);
    assertThat(reason(TrackFile.READY, Duration.ZERO)).isNull();
    assertThat(reason(TrackFile.READY, PATIENCE)).isEqualTo(VipRefusalDetector.FAULT);
    assertThat(reason(TrackFile.OUTDONE, Duration.ofHours(1))).isEqualTo(VipRefusalDetector.FAULT);
    assertThat(refusal.isFaulted()).isTrue();
    reportState(VrrpState.BACKUP, 53);
    assertThat(reason(TrackFile.OUTDONE, Duration.ZERO)).isNull();
    assertThat(refusal.isFaulted()).isFalse();
  }

  @Test
  void ignoresTheFaultThatTheStrictGateCauses() {
    reportState(VrrpState.FAULT, 103);
    assertThat(settled(TrackFile.KEEP_AWAY)).isNull();
  }

  @Test
  void reportsAnObstacleBehindTheStrictGateUntilItIsRemoved() {
    reportState(VrrpState.FAULT, 103);
    obstacle = VipRefusalDetector.NOT_RUNNING;
    assertThat(reason(TrackFile.KEEP_AWAY, Duration.ZERO)).isNull();
    assertThat(reason(TrackFile.KEEP_AWAY, VipRefusalDetector.HOST_PROBLEM_DELAY))
        .isEqualTo(obstacle);
    obstacle = null;
    assertThat(reason(TrackFile.KEEP_AWAY, Duration.ZERO)).isNull();
  }

  @Test
  void reportsAStoppedKeepalivedUntilItStartsAgain() {
    reportState(VrrpState.STOP, 103);
    assertThat(settled(TrackFile.KEEP_AWAY)).isEqualTo(VipRefusalDetector.NOT_RUNNING);
    reportState(VrrpState.FAULT, 103);
    assertThat(reason(TrackFile.KEEP_AWAY, Duration.ZERO)).isNull();
  }

  @Test
  void reportsTheLowestPriorityUntilItChanges() {
    reportState(VrrpState.BACKUP, 103);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(settled(TrackFile.NOT_READY)).isEqualTo(VipRefusalDetector.LOWEST_PRIORITY);
    assertThat(reason(TrackFile.NOT_READY, Duration.ofHours(1))).isNotNull();
    reportState(VrrpState.BACKUP_PRIORITY, 103);
    assertThat(reason(TrackFile.NOT_READY, Duration.ZERO)).isNull();
  }

  /**
   * If the track file's own effect counted, a host with VRRP priority 50 would never be ready again
   * after one Pound failure.
   */
  @Test
  void ignoresTheLowestPriorityThatTheTrackFileCauses() {
    reportState(VrrpState.BACKUP, 50);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(settled(TrackFile.OUTDONE)).isNull();
  }

  @Test
  void remembersAnEarlierLowestPriorityForAMinute() {
    reportState(VrrpState.BACKUP, 50);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(settled(TrackFile.NOT_READY)).isNotNull();
    assertThat(reason(TrackFile.OUTDONE, Duration.ofSeconds(59))).isNotNull();
    assertThat(reason(TrackFile.OUTDONE, Duration.ofSeconds(1))).isNull();
  }

  /** Without {@code vrrp_notify_priority_changes}, keepalived would not report the recovery. */
  @Test
  void ignoresTheLowestPriorityWithoutPriorityNotifications() {
    reportState(VrrpState.BACKUP, 1);
    assertThat(settled(TrackFile.NOT_READY)).isNull();
  }
}
