package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NftElementCacheTest {
  /** Compares the cache with a {@code HashMap} while random operations grow and shrink both. */
  @Test
  void behavesLikeAHashMap() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    NftElementCache table = new NftElementCache(4, 4);
    Map<Bytes, Integer> model = new HashMap<>();
    for (int step = 0; step < 60_000; step++) {
      Bytes key = number(random.nextInt(3_000));
      int value = random.nextInt();
      int index = table.find(key);
      assertThat(index >= 0).as("seed %d", seed).isEqualTo(model.containsKey(key));
      boolean growing = step / 20_000 % 2 == 0;
      if (index < 0 && (growing || random.nextInt(8) == 0)) {
        index = table.add(key, number(value));
        table.setExpiryMs(index, value);
        model.put(key, value);
      } else if (index >= 0 && (!growing || random.nextInt(8) == 0)) {
        table.remove(index);
        model.remove(key);
      }
    }
    assertThat(table.size()).isEqualTo(model.size()).isPositive();
    model.forEach(
        (key, value) -> {
          int index = table.find(key);
          assertThat(table.key(index)).isEqualTo(key);
          assertThat(table.valueEquals(index, number(value))).as("seed %d", seed).isTrue();
          assertThat(table.expiryMs(index)).isEqualTo(value.longValue());
        });
  }

  private static Bytes number(int value) {
    return Bytes.of(ByteBuffer.allocate(4).putInt(value).array());
  }
}
