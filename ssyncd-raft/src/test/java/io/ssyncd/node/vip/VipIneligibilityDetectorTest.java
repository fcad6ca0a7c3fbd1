package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class VipIneligibilityDetectorTest {
  private static final Duration STATE_DELAY = VipIneligibilityDetector.VRRP_STATE_DELAY;
  private final VrrpStateTracker states = new VrrpStateTracker(MemberRuntime.system(), List.of());
  private final VipIneligibilityDetector refusal = new VipIneligibilityDetector(states, true);
  private String obstacle;
  private int configuredPriority;
  private long nowNanos;

  private void reportState(VrrpState state, int priority) {
    states.applyNotification(new VrrpNotification(false, "VI_1", state, priority));
  }

  private String reason(int trackValue, Duration later) {
    nowNanos += later.toNanos();
    return refusal.findVipIneligibilityReason(trackValue, configuredPriority, obstacle, nowNanos);
  }

  /**
   * Returns why keepalived refuses the VIP, after the current VRRP state has lasted long enough to
   * count.
   */
  private String reasonAfterDelay(int trackValue) {
    String unused = reason(trackValue, Duration.ZERO);
    return reason(trackValue, STATE_DELAY);
  }

  @Test
  void reportsPersistentVrrpFaultUntilKeepalivedChangesState() {
    reportState(VrrpState.FAULT, 103);
    assertThat(reason(TrackFile.READY, Duration.ZERO)).isNull();
    assertThat(reason(TrackFile.READY, STATE_DELAY)).isEqualTo(VipIneligibilityDetector.FAULT);
    assertThat(reason(TrackFile.CANNOT_SERVE_ALL, Duration.ofHours(1)))
        .isEqualTo(VipIneligibilityDetector.FAULT);
    assertThat(refusal.hasVrrpFaultUnrelatedToTrackFile()).isTrue();
    reportState(VrrpState.BACKUP, 53);
    assertThat(reason(TrackFile.CANNOT_SERVE_ALL, Duration.ZERO)).isNull();
    assertThat(refusal.hasVrrpFaultUnrelatedToTrackFile()).isFalse();
  }

  @Test
  void ignoresVrrpFaultCausedByTrackFile() {
    reportState(VrrpState.FAULT, 103);
    assertThat(reasonAfterDelay(TrackFile.FORCE_FAULT)).isNull();
  }

  @Test
  void forcedVrrpFaultDoesNotHideThatKeepalivedIsStopped() {
    reportState(VrrpState.FAULT, 103);
    obstacle = VipIneligibilityDetector.NOT_RUNNING;
    assertThat(reason(TrackFile.FORCE_FAULT, Duration.ZERO)).isNull();
    assertThat(reason(TrackFile.FORCE_FAULT, VipIneligibilityDetector.HOST_PROBLEM_DELAY))
        .isEqualTo(obstacle);
    obstacle = null;
    assertThat(reason(TrackFile.FORCE_FAULT, Duration.ZERO)).isNull();
  }

  @Test
  void reportsAStoppedKeepalivedUntilItStartsAgain() {
    reportState(VrrpState.STOP, 103);
    assertThat(reasonAfterDelay(TrackFile.FORCE_FAULT))
        .isEqualTo(VipIneligibilityDetector.NOT_RUNNING);
    reportState(VrrpState.FAULT, 103);
    assertThat(reason(TrackFile.FORCE_FAULT, Duration.ZERO)).isNull();
  }

  @Test
  void memberIsIneligibleForVipWhileVrrpPriorityIsOne() {
    reportState(VrrpState.BACKUP, 103);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(reasonAfterDelay(TrackFile.NOT_READY))
        .isEqualTo(VipIneligibilityDetector.LOWEST_PRIORITY);
    assertThat(reason(TrackFile.NOT_READY, Duration.ofHours(1))).isNotNull();
    reportState(VrrpState.BACKUP_PRIORITY, 103);
    assertThat(reason(TrackFile.NOT_READY, Duration.ZERO)).isNull();
  }

  /**
   * If the track file's own effect counted, a host with VRRP priority 50 would never be ready again
   * after one Pound failure.
   */
  @Test
  void ignoresVrrpPriorityDropCausedByTheTrackFile() {
    reportState(VrrpState.BACKUP, 50);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(reasonAfterDelay(TrackFile.CANNOT_SERVE_ALL)).isNull();
  }

  @Test
  void lowPriorityCausedByTrackFileIsReportedForOnlyOneMinute() {
    reportState(VrrpState.BACKUP, 50);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(reasonAfterDelay(TrackFile.NOT_READY)).isNotNull();
    assertThat(reason(TrackFile.CANNOT_SERVE_ALL, Duration.ofSeconds(59))).isNotNull();
    assertThat(reason(TrackFile.CANNOT_SERVE_ALL, Duration.ofSeconds(1))).isNull();
  }

  @Test
  void failedCheckStaysReportedIfTheTrackFileCannotExplainThePriority() {
    configuredPriority = 52;
    reportState(VrrpState.BACKUP, 52);
    reportState(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(reasonAfterDelay(TrackFile.NOT_READY)).isNotNull();
    assertThat(reason(TrackFile.CANNOT_SERVE_ALL, Duration.ofHours(1))).isNotNull();
  }

  /** Without {@code vrrp_notify_priority_changes}, keepalived would not report the recovery. */
  @Test
  void ignoresLowPriorityIfKeepalivedDoesNotReportPriorityChanges() {
    reportState(VrrpState.BACKUP, 1);
    assertThat(reasonAfterDelay(TrackFile.NOT_READY)).isNull();
  }
}
