package io.ssyncd.system.soak;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CommitGapsTest {
  private final CommitGaps gaps = new CommitGaps();

  @Test
  void countsTheSilenceOfALeaderThatKeepsItsTerm() {
    assertThat(gaps.observe(1, 5, true, 100)).isZero();
    assertThat(gaps.observe(1, 5, false, 200)).isZero();
    assertThat(gaps.observe(1, 6, false, 900)).hasNanos(800);
  }

  @Test
  void countsTheStallsOnBothSidesOfAFailoverButNotTheFailover() {
    assertThat(gaps.observe(1, 5, true, 100)).isZero();
    assertThat(gaps.observe(1, 5, true, 300)).isZero();
    assertThat(gaps.observe(2, 6, false, 900)).hasNanos(200);
    assertThat(gaps.observe(1, 5, true, 1000)).as("the deposed leader").isZero();
    assertThat(gaps.observe(2, 6, true, 2000)).isZero();
    assertThat(gaps.observe(2, 7, true, 2050)).hasNanos(50);
  }
}
