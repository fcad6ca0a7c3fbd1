package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class LogRateLimitTest {
  private static final long BEGIN = Long.MAX_VALUE - Duration.ofSeconds(30).toNanos();
  private final MinuteRation rateLimiter = new MinuteRation(2);

  private OptionalLong tryLogAt(Duration time) {
    return rateLimiter.toSay(BEGIN + time.toNanos());
  }

  /**
   * Regression test: a keepalived instance that kept changing state flooded the log with messages.
   */
  @Test
  void limitsLogLinesPerMinuteAndCountsSuppressedOnes() {
    assertThat(tryLogAt(Duration.ZERO)).hasValue(0);
    assertThat(tryLogAt(Duration.ofSeconds(1))).hasValue(0);
    for (int i = 0; i < 1_000; i++) {
      assertThat(tryLogAt(Duration.ofSeconds(2).plusMillis(50L * i)))
          .as("the %d. more", i)
          .isEmpty();
    }
    assertThat(tryLogAt(Duration.ofMinutes(1))).as("after a minute").hasValue(1_000);
    assertThat(tryLogAt(Duration.ofMinutes(1))).hasValue(0);
    assertThat(tryLogAt(Duration.ofMinutes(1))).isEmpty();
  }
}
