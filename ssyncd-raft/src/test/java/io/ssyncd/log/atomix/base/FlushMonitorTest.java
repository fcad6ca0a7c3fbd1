package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FlushMonitorTest {
  private final AtomicLong clock = new AtomicLong();
  private final FlushMonitor monitor = new FlushMonitor(clock::get);

  private void pass(long millis) {
    clock.addAndGet(Duration.ofMillis(millis).toNanos());
  }

  private void flush(long millis) {
    monitor.measure(1, () -> pass(millis));
  }

  @ParameterizedTest
  @CsvSource({"300, 0", "1000, 0", "300, 2100", "1000, 2100"})
  void busyOrIdleSlowDiskIsReportedUntilItRecovers(long flushMillis, long pauseMillis) {
    for (int i = 0; i < 100; i++) {
      pass(pauseMillis);
      assertThat(monitor.isSlow()).isEqualTo(i >= 3);
      flush(flushMillis);
    }
    assertThat(monitor.longestFlush()).hasMillis(flushMillis);

    pass(FlushMonitor.WINDOW.toMillis());
    flush(1);

    assertThat(monitor.isSlow()).isFalse();
    assertThat(monitor.timers().allowance()).isZero();
  }

  @Test
  void oneSlowFlushIsNoSlowDisk() {
    flush(10_000);

    assertThat(monitor.isSlow()).isFalse();
    assertThat(monitor.isHung()).isFalse();
  }

  @Test
  void slowFlushesAmongManyFastOnesCountOnlyIfTheyFillAThirdOfTheTime() {
    for (int slowFlushes = 1; slowFlushes <= 5; slowFlushes++) {
      for (int i = 0; i < 100; i++) {
        flush(1);
      }
      flush(1000);
      assertThat(monitor.isSlow()).isEqualTo(slowFlushes == 5);
    }
  }

  @Test
  void runningFlushExtendsTimeoutsUntilItCountsAsHung() {
    monitor.measure(
        1,
        () -> {
          pass(400);
          assertThat(monitor.timers().ownFlush()).hasMillis(400);
          assertThat(monitor.isHung()).isFalse();
          pass(2000);
          assertThat(monitor.isHung()).isTrue();
          assertThat(monitor.timers().allowance()).isZero();
        });

    assertThat(monitor.isHung()).isFalse();
  }

  @Test
  void operationWithSeveralFlushesCountsTheirMean() {
    monitor.measure(2, () -> pass(3000));

    assertThat(monitor.longestFlush()).hasMillis(1500);
  }

  @Test
  void failedFlushDoesNotKeepRunning() {
    assertThatIOException()
        .isThrownBy(
            () ->
                monitor.measure(
                    1,
                    () -> {
                      throw new IOException("broken");
                    }));
    pass(5000);

    assertThat(monitor.isHung()).isFalse();
  }

  @Test
  void reportOfAnUnreachableMemberExpires() {
    monitor.recordPeerFlush("A", Duration.ofMillis(900));
    pass(1000);
    monitor.recordPeerFlush("B", Duration.ofMillis(300));
    assertThat(monitor.timers().peerFlush()).hasMillis(900);
    assertThat(monitor.timers().ownFlush()).isZero();

    pass(1000);

    assertThat(monitor.timers().peerFlush()).hasMillis(300);
  }

  @ParameterizedTest
  @CsvSource({"2500, 300, 300", "300, 2500, 300", "100, 200, 100", "1000, 1000, 1000"})
  void finishedFlushesExtendTimeoutsFromTheSecondSlowOne(long first, long second, long counted) {
    flush(1);
    flush(first);
    assertThat(monitor.timers().allowance()).isZero();
    assertThat(monitor.longestFlush()).hasMillis(first);

    flush(second);
    assertThat(monitor.timers().ownFlush()).hasMillis(counted);
  }
}
