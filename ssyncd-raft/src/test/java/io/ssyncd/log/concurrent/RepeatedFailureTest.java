package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class RepeatedFailureTest {
  private static final long BEGIN = Long.MAX_VALUE - Duration.ofSeconds(30).toNanos();
  private final RepeatedFailure failure = new RepeatedFailure();

  private long recordFailureAt(Duration time) {
    return failure.toSay(BEGIN + time.toNanos());
  }

  @Test
  void logsRepeatedFailureOncePerMinuteWithCount() {
    assertThat(recordFailureAt(Duration.ZERO)).isEqualTo(1);
    for (int i = 1; i < 1_200; i++) {
      assertThat(recordFailureAt(Duration.ofMillis(50L * i))).as("the %d. tick", i).isZero();
    }
    assertThat(recordFailureAt(Duration.ofMinutes(1))).as("after a minute").isEqualTo(1_200);
    assertThat(recordFailureAt(Duration.ofMinutes(1).plusMillis(50))).isZero();
  }

  @Test
  void logsFailureImmediatelyAfterAnHourWithoutFailures() {
    assertThat(recordFailureAt(Duration.ZERO)).isEqualTo(1);
    assertThat(recordFailureAt(Duration.ofHours(1))).isEqualTo(1);
  }
}
