package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class KeyOrderTest {
  private static final long SEED = Long.getLong("ssyncd.seed", 1);
  private static final Scope TABLE = new Scope(Kind.HAPROXY, "shop");
  private static final int BATCH = 2048;

  private final Random random = new Random(SEED);

  static Stream<Named<Function<Random, Bytes>>> keys() {
    return Stream.of(
        Named.of("addresses", KeyOrderTest::address),
        Named.of("cookies", random -> Bytes.utf8(Long.toHexString(random.nextLong()))),
        Named.of(
            "numbers after two long prefixes",
            random ->
                Bytes.utf8(
                    (random.nextBoolean() ? "shop" : "blog")
                        + "-".repeat(200)
                        + random.nextInt(1_000_000))));
  }

  private static Bytes address(Random random) {
    return Bytes.of((byte) 10, (byte) random.nextInt(), (byte) random.nextInt(), (byte) 1);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void bringsSimilarKeysTogetherAndLosesNone(Function<Random, Bytes> keys) {
    SessionRecord[] batch = records(keys);

    int[] order = new KeyOrder(List.of(records(keys))).sort(batch);

    assertThat(Arrays.stream(order).sorted().toArray()).isEqualTo(indexes().toArray());
    List<Integer> exact =
        indexes().boxed().sorted(Comparator.comparing(i -> (OpaqueKey) batch[i].key())).toList();
    double meanDistance =
        IntStream.range(1, BATCH)
            .map(i -> Math.abs(exact.indexOf(order[i]) - exact.indexOf(order[i - 1])))
            .average()
            .orElseThrow();
    // In random order, neighbours are a third of the batch apart.
    assertThat(meanDistance).as("seed %d", SEED).isLessThan(BATCH / 10.0);
  }

  @Test
  void acceptsKeysThatAreShorterThanThoseOfTheSample() {
    KeyOrder order =
        new KeyOrder(List.of(records(each -> Bytes.utf8("client-" + each.nextInt(1000)))));

    assertThat(order.sort(records(each -> Bytes.utf8("c")))).isEqualTo(indexes().toArray());
  }

  @Test
  void noneKeepsTheOrder() {
    assertThat(KeyOrder.NONE.sort(records(each -> Bytes.of((byte) each.nextInt()))))
        .isEqualTo(indexes().toArray());
  }

  private SessionRecord[] records(Function<Random, Bytes> keys) {
    return indexes()
        .mapToObj(i -> new OpaqueRecord(new OpaqueKey(TABLE, keys.apply(random)), 0, Bytes.EMPTY))
        .toArray(SessionRecord[]::new);
  }

  private static IntStream indexes() {
    return IntStream.range(0, BATCH);
  }
}
