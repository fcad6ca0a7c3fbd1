package io.ssyncd.log.concurrent;

import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BackoffTest {
  private final Backoff backoff = new Backoff(ofMillis(100), ofMillis(500));

  @Test
  void doublesTheDelayUpToTheMaximum() {
    assertThat(nextMillis(backoff, 5)).containsExactly(100L, 200L, 400L, 500L, 500L);
  }

  @Test
  void resetReturnsToTheInitialDelay() {
    backoff.increase();
    backoff.increase();

    backoff.reset();

    assertThat(nextMillis(backoff, 2)).containsExactly(100L, 200L);
  }

  @Test
  void readingTheCurrentDelayDoesNotIncreaseIt() {
    backoff.increase();

    assertThat(backoff.currentDelay()).hasMillis(200);
    assertThat(backoff.nextDelay()).hasMillis(200);
  }

  @Test
  void delayGrowsFromZeroIfIncrementIsConfigured() {
    Backoff fromZero = new Backoff(Duration.ZERO, ofMillis(1_000), ofMillis(100));

    assertThat(nextMillis(fromZero, 5)).containsExactly(0L, 100L, 300L, 700L, 1_000L);
  }

  @Test
  void maximumDelayCapsEveryDelayExceptTheFirst() {
    assertThat(nextMillis(new Backoff(ofMillis(900), ofMillis(500)), 2))
        .containsExactly(900L, 500L);
  }

  private static List<Long> nextMillis(Backoff backoff, int count) {
    return Stream.generate(backoff::nextDelay).limit(count).map(Duration::toMillis).toList();
  }
}
