package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class RefusalTest {
  private static final Duration PATIENCE = Refusal.STATE_PATIENCE;
  private final VrrpStates states = new VrrpStates(List.of());
  private final Refusal refusal = new Refusal(states, true);
  private String obstacle;
  private long nowNanos;

  private void say(VrrpState state, int priority) {
    states.heard(new VrrpLine(false, "VI_1", state, priority));
  }

  private String reason(int told, Duration later) {
    nowNanos += later.toNanos();
    return refusal.reason(told, obstacle, nowNanos);
  }

  /** Returns the reason after the present state has lasted long enough to count. */
  private String settled(int told) {
    String unused = reason(told, Duration.ZERO);
    return reason(told, PATIENCE);
  }

  @Test
  void aFaultCountsOnceItPersistsAndClearsWithTheNextStateChange() {
    say(VrrpState.FAULT, 103);
    assertThat(reason(TrackFile.READY, Duration.ZERO)).isNull();
    assertThat(reason(TrackFile.READY, PATIENCE)).isEqualTo(Refusal.FAULT);
    assertThat(reason(TrackFile.OUTDONE, Duration.ofHours(1))).isEqualTo(Refusal.FAULT);
    assertThat(refusal.isFaulted()).isTrue();
    say(VrrpState.BACKUP, 53);
    assertThat(reason(TrackFile.OUTDONE, Duration.ZERO)).isNull();
    assertThat(refusal.isFaulted()).isFalse();
  }

  @Test
  void ignoresTheFaultThatTheStrictGateCauses() {
    say(VrrpState.FAULT, 103);
    assertThat(settled(TrackFile.KEEP_AWAY)).isNull();
  }

  @Test
  void reportsAnObstacleBehindTheStrictGateUntilItIsRemoved() {
    say(VrrpState.FAULT, 103);
    obstacle = Refusal.NOT_RUNNING;
    assertThat(reason(TrackFile.KEEP_AWAY, Duration.ZERO)).isNull();
    assertThat(reason(TrackFile.KEEP_AWAY, Refusal.HOST_PATIENCE)).isEqualTo(obstacle);
    obstacle = null;
    assertThat(reason(TrackFile.KEEP_AWAY, Duration.ZERO)).isNull();
  }

  @Test
  void reportsAStoppedKeepalivedUntilItStartsAgain() {
    say(VrrpState.STOP, 103);
    assertThat(settled(TrackFile.KEEP_AWAY)).isEqualTo(Refusal.NOT_RUNNING);
    say(VrrpState.FAULT, 103);
    assertThat(reason(TrackFile.KEEP_AWAY, Duration.ZERO)).isNull();
  }

  @Test
  void reportsTheLowestPriorityUntilItChanges() {
    say(VrrpState.BACKUP, 103);
    say(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(settled(TrackFile.NOT_READY)).isEqualTo(Refusal.LOWEST_PRIORITY);
    assertThat(reason(TrackFile.NOT_READY, Duration.ofHours(1))).isNotNull();
    say(VrrpState.BACKUP_PRIORITY, 103);
    assertThat(reason(TrackFile.NOT_READY, Duration.ZERO)).isNull();
  }

  /** Otherwise a host of priority 50 whose Pound was dead once would never be ready again. */
  @Test
  void ignoresTheLowestPriorityThatTheTrackFileCauses() {
    say(VrrpState.BACKUP, 50);
    say(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(settled(TrackFile.OUTDONE)).isNull();
  }

  @Test
  void remembersAnEarlierLowestPriorityForAMinute() {
    say(VrrpState.BACKUP, 50);
    say(VrrpState.BACKUP_PRIORITY, 1);
    assertThat(settled(TrackFile.NOT_READY)).isNotNull();
    assertThat(reason(TrackFile.OUTDONE, Duration.ofSeconds(59))).isNotNull();
    assertThat(reason(TrackFile.OUTDONE, Duration.ofSeconds(1))).isNull();
  }

  /** Without {@code vrrp_notify_priority_changes}, keepalived would not report the recovery. */
  @Test
  void ignoresTheLowestPriorityWithoutPriorityNotifications() {
    say(VrrpState.BACKUP, 1);
    assertThat(settled(TrackFile.NOT_READY)).isNull();
  }
}
