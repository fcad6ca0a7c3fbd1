package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PeerTimeoutDetectorTest {
  private static final long MS = 1_000_000;

  private final PeerTimeoutDetector timer =
      new PeerTimeoutDetector(Duration.ofSeconds(3), Duration.ofMillis(500), 0);

  private boolean isExpiredAt(boolean hadContact, long ms) {
    return timer.updateAndCheckIfExpired(hadContact, ms * MS);
  }

  @Test
  void expiresAfterTimeoutWithoutContact() {
    for (long ms = 50; ms <= 3_000; ms += 50) {
      assertThat(isExpiredAt(false, ms)).as("%d ms", ms).isFalse();
    }
    assertThat(isExpiredAt(false, 3_050)).isTrue();
    timer.restart(3_050 * MS);
    assertThat(isExpiredAt(false, 3_100)).isFalse();
  }

  @Test
  void contactResetsTimer() {
    for (long ms = 50; ms <= 10_000; ms += 50) {
      assertThat(isExpiredAt(ms % 1_000 == 0, ms)).as("%d ms", ms).isFalse();
    }
  }

  /**
   * Regression test: a restarted member spent five seconds applying its log, and then deposed a
   * healthy leader whose append requests were still queued.
   */
  @Test
  void localThreadPauseDoesNotCountAsLostContact() {
    assertThat(isExpiredAt(true, 50)).isFalse();
    assertThat(isExpiredAt(false, 5_050)).as("the first look after it").isFalse();
    assertThat(isExpiredAt(false, 5_051)).as("looks that are made up for").isFalse();
    assertThat(isExpiredAt(true, 5_100)).isFalse();
    for (long ms = 5_150; ms <= 8_100; ms += 50) {
      assertThat(isExpiredAt(false, ms)).as("%d ms", ms).isFalse();
    }
    assertThat(isExpiredAt(false, 8_150)).as("the leader is dead after all").isTrue();
  }
}
