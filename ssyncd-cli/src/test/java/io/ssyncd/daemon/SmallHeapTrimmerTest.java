package io.ssyncd.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class SmallHeapTrimmerTest {
  private static final long MB = 1 << 20;

  private final SmallHeapTrimmer.Policy policy = new SmallHeapTrimmer.Policy();
  private long sizeMb = 48;
  private long usedMb = 14;

  @Test
  void idleHeapIsTrimmedUntilItStopsShrinking() {
    assertThat(countTrimsInAnHour(20)).isEqualTo(2);
    assertThat(sizeMb).isEqualTo(20);
  }

  @Test
  void heapShrinksAgainAfterABusyPeriod() {
    assertThat(countTrimsInAnHour(1)).isEqualTo(2);
    assertThat(sizeMb).isEqualTo(25);

    assertThat(countTrimsInAnHour(20)).isEqualTo(2);
    assertThat(sizeMb).isEqualTo(20);
  }

  @Test
  void mixedCollectionsDoNotCountAsLoad() {
    assertThat(countTrimsInAnHour(11, 2, 2)).isEqualTo(2);
    assertThat(sizeMb).isEqualTo(20);
  }

  @Test
  void largeHeapIsLeftToTheCollector() {
    sizeMb = 400;
    usedMb = 100;

    assertThat(countTrimsInAnHour(20)).isZero();
    assertThat(policy.freePercent()).isEmpty();
  }

  /** Models a collector that resizes the heap only in a cycle that the policy starts. */
  private int countTrimsInAnHour(int... secondsBetweenCollections) {
    int trims = 0;
    for (int i = 0, elapsed = 0; elapsed < 3600; i++) {
      int seconds = secondsBetweenCollections[i % secondsBetweenCollections.length];
      elapsed += seconds;
      policy.onCollection(Duration.ofSeconds(seconds), sizeMb * MB, usedMb * MB);
      if (policy.isTrimDue()) {
        sizeMb = usedMb * 100 / (100 - policy.freePercent().orElseThrow());
        policy.onTrimmed(sizeMb * MB);
        trims++;
      }
    }
    return trims;
  }
}
