package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ForwardedSessionWriteThrottleTest {
  private final ForwardedSessionWriteThrottle throttle = new ForwardedSessionWriteThrottle(0, 0);

  private boolean allows(long events, int second) {
    return throttle.mayWriteNow(events, TimeUnit.SECONDS.toNanos(second));
  }

  private long writesOfAnHourOfProbes(long eventsPerSecond) {
    return IntStream.rangeClosed(1, 360)
        .filter(probe -> allows(probe * 10 * eventsPerSecond, probe * 10))
        .count();
  }

  @Test
  void writesToBusyProxyAtMostSixTimesPerHour() {
    assertThat(writesOfAnHourOfProbes(1_000)).isEqualTo(6);
  }

  @Test
  void doesNotThrottleForwardedSessionsIfProxyIsNearlyIdle() {
    assertThat(writesOfAnHourOfProbes(1)).isEqualTo(360);
  }

  @Test
  void throttlesWritesToBusyProxyAfterInitialBurst() {
    for (int second = 1; second <= 10; second++) {
      assertThat(allows(second * 1_000L, second)).isTrue();
    }
    assertThat(allows(11_000, 11)).isFalse();
    assertThat(allows(11_000, 12)).isTrue();
  }
}
