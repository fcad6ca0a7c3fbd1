package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A key's first letter is its table, and an exclamation mark shows an established client. */
class FairQueueTest {
  private final FairQueue<String, Integer> queue =
      new FairQueue<>(key -> key.substring(0, 1), key -> key.endsWith("!"));

  private void flood() {
    IntStream.range(0, 5000).forEach(i -> queue.put("a" + i, i));
  }

  @Test
  void floodDelaysOtherTablesAndEstablishedClientsByOneTurn() {
    flood();
    queue.put("b", 0);
    queue.put("a!", 0);

    List<String> taken = Stream.generate(queue::removeNext).limit(67).toList();

    assertThat(taken).startsWith("a0", "a1").contains("b", "a!").endsWith("a64");
  }

  @Test
  void reserveAdmitsOnlyKeysOfShortLanes() {
    flood();

    assertThat(queue.admits("a", 0.99)).isTrue();
    assertThat(queue.admits("a", 1)).isFalse();
    assertThat(queue.admits("a!", 1)).isTrue();
    assertThat(queue.admits("b", 1)).isTrue();
    assertThat(queue.admits("b", 1.25)).isFalse();
  }

  @Test
  void holdsTheSameEntriesAsAMap() {
    long seed = Long.getLong("ssyncd.seed", 1);
    Random random = new Random(seed);
    Map<String, Integer> expected = new HashMap<>();
    for (int step = 0; step < 60_000; step++) {
      String key = (random.nextInt(9) == 0 ? "b" : "a") + random.nextInt(3000);
      key += random.nextBoolean() ? "!" : "";
      boolean filling = step / 5000 % 2 == 0;
      if (random.nextInt(10) < (filling ? 8 : 1)) {
        queue.put(key, step);
        expected.put(key, step);
      } else if (random.nextInt(2000) == 0) {
        queue.removeIf((each, value) -> each.endsWith("!"));
        expected.keySet().removeIf(each -> each.endsWith("!"));
      } else if (random.nextInt(4) == 0 || queue.isEmpty()) {
        queue.remove(key);
        expected.remove(key);
      } else {
        assertThat(expected.remove(queue.removeNext())).as("seed %d", seed).isNotNull();
      }
      assertThat(queue.get(key)).as("seed %d", seed).isEqualTo(expected.get(key));
      assertThat(queue.size()).as("seed %d", seed).isEqualTo(expected.size());
    }
    assertThat(queue.values()).containsExactlyInAnyOrderElementsOf(expected.values());
  }
}
