package io.ssyncd.node.leader;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * Tests the VIP hold-down with a simulated clock. The clock starts below zero, as {@link
 * System#nanoTime} may.
 */
class VipHoldDownTest {
  private final VipHoldDown holdDown =
      new VipHoldDown(Duration.ofMillis(100), Duration.ofSeconds(5));

  private static long at(long ms) {
    return (ms - 1_000_000) * 1_000_000;
  }

  private boolean followed(boolean here, long ms) {
    holdDown.update(here, false, at(ms));
    return holdDown.isStableHere(at(ms));
  }

  @Test
  void leadershipFollowsANewVipAfterTheSettleTime() {
    assertThat(followed(true, 0)).isFalse();
    assertThat(followed(true, 99)).isFalse();
    assertThat(followed(true, 100)).isTrue();
    assertThat(followed(true, 60_000)).isTrue();
    assertThat(holdDown.moveCount()).isEqualTo(1);
    assertThat(holdDown.isFlapping()).isFalse();
  }

  @Test
  void ignoresHoldingTheVipForAFewMilliseconds() {
    assertThat(followed(true, 0)).isFalse();
    assertThat(followed(false, 30)).isFalse();
    assertThat(followed(false, 200)).isFalse();
    // Having held the VIP briefly does not lengthen the wait when the VIP returns.
    assertThat(followed(true, 300)).isFalse();
    assertThat(followed(true, 400)).isTrue();
  }

  @Test
  void returningVipMustStayForTheHoldDown() {
    assertThat(followed(true, 0)).isFalse();
    assertThat(followed(true, 100)).isTrue();
    assertThat(followed(false, 1_000)).isFalse();
    assertThat(followed(true, 2_000)).isFalse();
    assertThat(followed(true, 6_999)).isFalse();
    assertThat(followed(true, 7_000)).isTrue();
  }

  @Test
  void vipAbsentForTheHoldDownNeedsOnlyTheSettleTime() {
    assertThat(followed(true, 0)).isFalse();
    assertThat(followed(false, 1_000)).isFalse();
    assertThat(followed(true, 6_000)).isFalse();
    assertThat(followed(true, 6_100)).isTrue();
  }

  @Test
  void flappingVipMovesLeadershipOnlyOnce() {
    int followed = 0;
    boolean before = false;
    for (int ms = 0; ms < 60_000; ms += 10) {
      boolean now = followed(ms / 700 % 2 == 0, ms);
      followed += now && !before ? 1 : 0;
      before = now;
    }
    assertThat(followed).isEqualTo(1);
    assertThat(holdDown.isFlapping()).isTrue();
    assertThat(holdDown.moveCount()).isEqualTo(86);
    followed(true, 130_000);
    assertThat(holdDown.isFlapping()).isFalse();
  }

  @Test
  void movesThatFollowLeadershipAreNotFlaps() {
    VipHoldDown planned = new VipHoldDown(Duration.ofMillis(100), Duration.ofSeconds(5));
    for (int move = 0; move < 2 * VipHoldDown.FLAP_THRESHOLD; move++) {
      planned.update(move % 2 == 0, true, move * 1_000_000_000L);
    }

    assertThat(planned.isFlapping()).isFalse();
    assertThat(planned.moveCount()).isEqualTo(2 * VipHoldDown.FLAP_THRESHOLD);
  }
}
