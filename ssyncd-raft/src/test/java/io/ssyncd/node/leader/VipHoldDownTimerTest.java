package io.ssyncd.node.leader;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * Tests the VIP hold-down with a simulated clock. The clock starts below zero, as {@link
 * System#nanoTime} may.
 */
class VipHoldDownTimerTest {
  private final VipHoldDownTimer holdDown =
      new VipHoldDownTimer(Duration.ofMillis(100), Duration.ofSeconds(5));

  private static long nanosAt(long ms) {
    return (ms - 1_000_000) * 1_000_000;
  }

  private boolean updateAndCheckStable(boolean here, long ms) {
    holdDown.recordVipLocation(here, false, nanosAt(ms));
    return holdDown.hasHoldDownElapsed(nanosAt(ms));
  }

  @Test
  void newlyAcquiredVipCountsAsStableAfterShortDelay() {
    assertThat(updateAndCheckStable(true, 0)).isFalse();
    assertThat(updateAndCheckStable(true, 99)).isFalse();
    assertThat(updateAndCheckStable(true, 100)).isTrue();
    assertThat(updateAndCheckStable(true, 60_000)).isTrue();
    assertThat(holdDown.vipMoveCount()).isEqualTo(1);
    assertThat(holdDown.isFlapping()).isFalse();
  }

  @Test
  void holdingVipBrieflyDoesNotExtendHoldDownTime() {
    assertThat(updateAndCheckStable(true, 0)).isFalse();
    assertThat(updateAndCheckStable(false, 30)).isFalse();
    assertThat(updateAndCheckStable(false, 200)).isFalse();
    // Having held the VIP briefly does not lengthen the wait when the VIP returns.
    assertThat(updateAndCheckStable(true, 300)).isFalse();
    assertThat(updateAndCheckStable(true, 400)).isTrue();
  }

  @Test
  void holdDownAppliesWhenVipReturnsQuickly() {
    assertThat(updateAndCheckStable(true, 0)).isFalse();
    assertThat(updateAndCheckStable(true, 100)).isTrue();
    assertThat(updateAndCheckStable(false, 1_000)).isFalse();
    assertThat(updateAndCheckStable(true, 2_000)).isFalse();
    assertThat(updateAndCheckStable(true, 6_999)).isFalse();
    assertThat(updateAndCheckStable(true, 7_000)).isTrue();
  }

  @Test
  void holdDownDoesNotApplyWhenVipReturnsAfterLongAbsence() {
    assertThat(updateAndCheckStable(true, 0)).isFalse();
    assertThat(updateAndCheckStable(false, 1_000)).isFalse();
    assertThat(updateAndCheckStable(true, 6_000)).isFalse();
    assertThat(updateAndCheckStable(true, 6_100)).isTrue();
  }

  @Test
  void flappingVipMovesLeadershipOnlyOnce() {
    int leadershipMoves = 0;
    boolean before = false;
    for (int ms = 0; ms < 60_000; ms += 10) {
      boolean now = updateAndCheckStable(ms / 700 % 2 == 0, ms);
      leadershipMoves += now && !before ? 1 : 0;
      before = now;
    }
    assertThat(leadershipMoves).isEqualTo(1);
    assertThat(holdDown.isFlapping()).isTrue();
    assertThat(holdDown.vipMoveCount()).isEqualTo(86);
    updateAndCheckStable(true, 130_000);
    assertThat(holdDown.isFlapping()).isFalse();
  }

  @Test
  void vipMovesCausedByLeaderChangesDoNotCountAsFlapping() {
    VipHoldDownTimer planned = new VipHoldDownTimer(Duration.ofMillis(100), Duration.ofSeconds(5));
    for (int move = 0; move < 2 * VipHoldDownTimer.FLAP_THRESHOLD; move++) {
      planned.recordVipLocation(move % 2 == 0, true, move * 1_000_000_000L);
    }

    assertThat(planned.isFlapping()).isFalse();
    assertThat(planned.vipMoveCount()).isEqualTo(2 * VipHoldDownTimer.FLAP_THRESHOLD);
  }
}
