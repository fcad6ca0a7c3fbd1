package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AgeOrderTest {
  private static final long SEED = Long.getLong("ssyncd.seed", 1);
  private static final long NOW_MS = 1_800_000_000_000L;

  @ParameterizedTest
  @CsvSource({
    "0, 10, 1",
    "1000, 10, 1",
    "1000, 10, 300",
    "1000, 10, 2000000000",
    "100001, 1000, 90000"
  })
  void agreesWithAStableComparisonSort(int count, long unitMs, int unitsOfAge) {
    long[] usedMs =
        new Random(SEED).longs(count, 0, unitsOfAge).map(age -> NOW_MS - age * unitMs).toArray();
    int[] expected =
        IntStream.range(0, count)
            .boxed()
            .sorted(Comparator.comparingLong(index -> usedMs[index]))
            .mapToInt(Integer::intValue)
            .toArray();

    int[] oldestFirst = AgeOrder.oldestFirst(usedMs, NOW_MS);
    assertThat(oldestFirst).as("seed %d", SEED).isEqualTo(expected);

    int groupSize = count / 8 + 1;
    for (int from = 0; from < count; from += groupSize) {
      Arrays.sort(expected, from, Math.min(count, from + groupSize));
    }
    assertThat(AgeOrder.inGroups(oldestFirst)).as("seed %d", SEED).isEqualTo(expected);
  }

  @Test
  void treatsTheFutureAsThePresentAndAcceptsAnyAge() {
    long[] usedMs = {NOW_MS + 60_000, NOW_MS, 0, NOW_MS - 10, Long.MIN_VALUE, Long.MAX_VALUE};
    assertThat(AgeOrder.oldestFirst(usedMs, NOW_MS)).containsExactly(2, 4, 3, 0, 1, 5);
  }

  @Test
  void resumesWithTheUnsentRecordsAndThenGoesBackwards() {
    assertThat(AgeOrder.resumeAt(3, new int[] {4, 3, 2, 1, 0})).containsExactly(1, 0, 2, 3, 4);
  }
}
