package io.ssyncd.table.packed;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.RandomRecords;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class PackedMapTest {
  /**
   * The offset of the key's length byte. In an encoded Pound session, the byte follows two 4-byte
   * IDs.
   */
  private static final int COUNTED_AT = 8;

  private static final int KEYS = 800;

  /** Hash functions that range from well distributed to the worst case for colliding keys. */
  private enum Hashes implements PackedMap.Hash {
    GOOD {
      @Override
      public long of(byte[] from, int at, int length) {
        return SipHash.RANDOMLY_KEYED.of(from, at, length);
      }
    },
    ALL_ALIKE {
      @Override
      public long of(byte[] from, int at, int length) {
        return -1;
      }
    },
    /**
     * Produces very few distinct hashes, so that most keys share a segment and all keys compete for
     * the same slots.
     */
    MOSTLY_ALIKE {
      @Override
      public long of(byte[] from, int at, int length) {
        return from[at + length - 1] & 0x11;
      }
    }
  }

  private final RandomRecords drawn = RandomRecords.dense(KEYS);
  private final Map<Bytes, Bytes> model = new HashMap<>();
  private final Map<PackedView, Map<Bytes, Bytes>> views = new HashMap<>();
  private long sum;

  @ParameterizedTest
  @EnumSource
  void behavesLikeAHashMapAndViewsAreImmutable(Hashes hashes) {
    PackedMap map = new PackedMap(COUNTED_AT, hashes);
    for (int round = 0; round < 6; round++) {
      // Alternate rounds mostly fill and mostly empty the map.
      int deletes = round % 2 == 0 ? 10 : 90;
      for (int i = 0; i < 2_000; i++) {
        change(map, drawn.below(100) < deletes);
        if (drawn.below(400) == 0) {
          views.put(map.view(), new HashMap<>(model));
        }
      }
      compare(map);
    }
    views.forEach((view, then) -> assertThat(contents(view)).as("%s", drawn).isEqualTo(then));
    List.copyOf(model.keySet()).forEach(key -> remove(map, key));
    assertThat(map.size()).as("%s", drawn).isZero();
    assertThat(map.view().cursor().next()).isFalse();
    assertThat(sum).as("%s", drawn).isZero();
  }

  private void change(PackedMap map, boolean delete) {
    Bytes key = key(drawn.below(KEYS));
    if (delete) {
      remove(map, key);
      return;
    }
    int length = drawn.below(300) == 0 ? 30_000 : drawn.below(60);
    Bytes record = drawn.below(10) == 0 ? model.getOrDefault(key, key) : behind(key, length);
    Bytes before = model.put(key, record);
    boolean changed = map.put(record.toArray(), record.length(), this::gone);
    assertThat(changed).as("%s", drawn).isEqualTo(!record.equals(before));
    sum += changed ? record.hashCode() : 0;
  }

  private void remove(PackedMap map, Bytes key) {
    assertThat(map.remove(key.toArray(), this::gone))
        .as("%s", drawn)
        .isEqualTo(model.remove(key) != null);
  }

  private void gone(byte[] from, int at, int length) {
    sum -= Bytes.of(from, at, length).hashCode();
  }

  private static Bytes key(int number) {
    byte[] key = new byte[COUNTED_AT + 1 + 2 + number % 3];
    key[COUNTED_AT] = (byte) (2 + number % 3);
    key[COUNTED_AT + 1] = (byte) (number >> 8);
    key[COUNTED_AT + 2] = (byte) number;
    return Bytes.of(key);
  }

  private Bytes behind(Bytes key, int length) {
    byte[] record = new byte[key.length() + length];
    System.arraycopy(key.toArray(), 0, record, 0, key.length());
    System.arraycopy(drawn.bytes(length).toArray(), 0, record, key.length(), length);
    return Bytes.of(record);
  }

  private void compare(PackedMap map) {
    assertThat(map.size()).as("%s", drawn).isEqualTo(model.size());
    assertThat(contents(map.view())).as("%s", drawn).isEqualTo(model);
    assertThat(sum)
        .as("%s", drawn)
        .isEqualTo(model.values().stream().mapToLong(Bytes::hashCode).sum());
    for (int number = 0; number < KEYS; number++) {
      Bytes key = key(number);
      Bytes found = map.get(key.toArray(), Bytes::of);
      assertThat(found).as("%s", drawn).isEqualTo(model.get(key));
    }
  }

  private static Map<Bytes, Bytes> contents(PackedView view) {
    Map<Bytes, Bytes> contents = new HashMap<>();
    PackedView.Cursor cursor = view.cursor();
    int index = 0;
    while (cursor.next()) {
      Bytes record = Bytes.of(cursor.bytes(), cursor.offset(), cursor.length());
      PackedView.Cursor there = view.cursor(index++);
      assertThat(Bytes.of(there.bytes(), there.offset(), there.length())).isEqualTo(record);
      contents.put(Bytes.of(record.toArray(), 0, COUNTED_AT + 1 + record.at(COUNTED_AT)), record);
    }
    assertThat(view.size()).isEqualTo(index).isEqualTo(contents.size());
    return contents;
  }

  /**
   * Short segments bound the cost of a lookup and of the copy on each put, regardless of the map's
   * size.
   */
  @Test
  void segmentsStayShortWhileTheMapGrows() {
    PackedMap map = new PackedMap(COUNTED_AT);
    List<Integer> longest = new ArrayList<>();
    for (int number = 0; number < 50_000; number++) {
      byte[] record = new byte[COUNTED_AT + 1 + 32];
      record[COUNTED_AT] = 4;
      for (int i = 0; i < 4; i++) {
        record[COUNTED_AT + 1 + i] = (byte) (number >> 8 * i);
      }
      assertThat(map.put(record, record.length, this::gone)).isTrue();
      if (Integer.bitCount(number) == 1) {
        longest.add(map.view().maxSegmentBytes());
      }
    }
    assertThat(longest).allSatisfy(length -> assertThat(length).isLessThan(3 * 2 * 2048));
  }
}
