package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PoundReconnectRateLimiterTest {
  private final PoundReconnectRateLimiter limit = new PoundReconnectRateLimiter();

  private boolean tryAcquireAt(int second) {
    return limit.tryAcquireReconnectPermit(TimeUnit.SECONDS.toNanos(second));
  }

  @Test
  void reconnectBackoffDoublesToFiveMinutesAndResetsAfterLongPause() {
    assertThat(IntStream.range(0, 1200).filter(this::tryAcquireAt).toArray())
        .containsExactly(0, 2, 6, 14, 30, 62, 126, 254, 510, 810, 1110);
    assertThat(IntStream.range(1800, 1805).filter(this::tryAcquireAt).toArray())
        .containsExactly(1800, 1802);
  }
}
