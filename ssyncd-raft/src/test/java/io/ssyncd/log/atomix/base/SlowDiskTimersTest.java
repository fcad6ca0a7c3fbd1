package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SlowDiskTimersTest {
  @ParameterizedTest
  @CsvSource({
    "0, 0, 0, 0, 0",
    "25, 25, 0, 0, 0",
    "300, 5, 1800, 1800, 0",
    "5, 1000, 6000, 0, 6000",
    "1000, 300, 6000, 6000, 1800",
    "60000, -1, 12000, 12000, 0"
  })
  void allowanceIsZeroForHealthyDisksAndLimitedForVerySlowOnes(
      long ownFlush, long peerFlush, long any, long own, long peer) {
    SlowDiskTimers timers =
        new SlowDiskTimers(Duration.ofMillis(ownFlush), Duration.ofMillis(peerFlush));

    assertThat(timers.allowance()).hasMillis(any);
    assertThat(timers.operationAllowance()).hasMillis(2 * any);
    assertThat(timers.ownAllowance()).hasMillis(own);
    assertThat(timers.peerAllowance()).hasMillis(peer);
  }
}
