package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PacingTest {
  @Test
  void pauseGrowsWithTheCostBetweenItsLimits() {
    Pacer pacer = new Pacer(10, Duration.ofMillis(500), Duration.ofMinutes(1));

    assertThat(pacer.pauseMillis(1)).isEqualTo(500);
    assertThat(pacer.pauseMillis(70)).isEqualTo(700);
    assertThat(pacer.pauseNanos(Long.MAX_VALUE)).isEqualTo(Duration.ofMinutes(1).toNanos());
  }

  @Test
  void gracePeriodStartsAgainAfterAnInterruption() {
    GracePeriod grace = new GracePeriod(Duration.ofNanos(10));

    assertThat(grace.update(true, -5)).isFalse();
    assertThat(grace.update(true, 5)).isTrue();
    assertThat(grace.update(false, 6)).isFalse();
    assertThat(grace.update(true, 7)).isFalse();
    assertThat(grace.hasExpired(16)).isFalse();
    assertThat(grace.hasExpired(17)).isTrue();
  }

  @Test
  void gracePeriodCanBeRestartedAndEndedEarly() {
    GracePeriod grace = new GracePeriod(Duration.ofNanos(10));
    assertThat(grace.isTolerating(0)).isFalse();

    grace.restart(0);
    grace.restart(5);
    assertThat(grace.isTolerating(14)).isTrue();
    assertThat(grace.isTolerating(15)).isFalse();

    grace.restart(20);
    grace.expire(21);
    assertThat(grace.update(true, 21)).isTrue();
  }
}
