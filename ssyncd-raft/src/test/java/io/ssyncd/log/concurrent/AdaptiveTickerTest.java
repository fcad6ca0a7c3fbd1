package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class AdaptiveTickerTest {
  private static final Duration ACTIVE = Duration.ofHours(1);
  private static final Duration IDLE = Duration.ofDays(1);

  private final AtomicLong clock = new AtomicLong();
  private final AtomicLong ticks = new AtomicLong();
  private Duration nextDelay;
  private Runnable nextRun;
  private final AdaptiveTicker ticker =
      new AdaptiveTicker(
          (delay, task) -> {
            nextDelay = delay;
            nextRun = task;
          },
          clock::get,
          ACTIVE,
          IDLE,
          ticks::incrementAndGet);

  @Test
  void slowsDownWithoutEventsAndSpeedsUpOnTheNextOne() {
    ticker.start();
    nextRun.run();
    assertThat(nextDelay).isLessThanOrEqualTo(ACTIVE);

    clock.addAndGet(AdaptiveTicker.ACTIVE_PERIOD.toNanos());
    nextRun.run();
    assertThat(nextDelay).isGreaterThan(ACTIVE);

    ticker.onEvent();
    assertThat(nextDelay).isLessThanOrEqualTo(ACTIVE);
    nextRun.run();
    assertThat(nextDelay).isLessThanOrEqualTo(ACTIVE);
    assertThat(ticks).hasValue(3);
  }

  @Test
  void doesNotTickAfterStop() {
    ticker.start();
    ticker.stop();
    nextRun.run();

    assertThat(ticks).hasValue(0);
  }
}
