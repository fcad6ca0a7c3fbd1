package io.ssyncd.source.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class LegacyMasterOutageTimerTest {
  private static final Duration OUTAGE_TIMEOUT = Duration.ofSeconds(30);
  private long now = Long.MAX_VALUE - Duration.ofSeconds(10).toNanos();
  private final LegacyMasterOutageTimer absence =
      new LegacyMasterOutageTimer(Duration.ofSeconds(5), now);

  private void advanceTime(Duration time) {
    now += time.toNanos();
  }

  private boolean isTooLong() {
    return absence.isOutageLongerThan(OUTAGE_TIMEOUT, now);
  }

  /**
   * Regression test: an import waited forever for a legacy master that closed every connection
   * right after accepting it.
   */
  @Test
  void outageContinuesIfMasterClosesEachConnectionImmediately() {
    for (int i = 0; i < 30; i++) {
      absence.onConnected(now);
      absence.onDisconnected(now);
      assertThat(absence.wasLastConnectionStable()).isFalse();
      assertThat(isTooLong()).as("after %d s", i).isFalse();
      advanceTime(Duration.ofSeconds(1));
    }
    advanceTime(Duration.ofSeconds(1));
    absence.onConnected(now);
    assertThat(isTooLong()).isFalse();
    absence.onDisconnected(now);
    assertThat(isTooLong()).isTrue();
  }

  @Test
  void longLivedConnectionToLegacyMasterResetsOutageTimer() {
    advanceTime(Duration.ofSeconds(20));
    absence.onConnected(now);
    advanceTime(Duration.ofSeconds(60));
    absence.onDisconnected(now);
    assertThat(absence.wasLastConnectionStable()).isTrue();
    assertThat(isTooLong()).isFalse();
    advanceTime(Duration.ofSeconds(29));
    absence.onDisconnected(now);
    assertThat(absence.wasLastConnectionStable()).as("one that could not be connected").isFalse();
    assertThat(isTooLong()).isFalse();
    advanceTime(Duration.ofSeconds(2));
    assertThat(isTooLong()).isTrue();
  }
}
