package io.ssyncd.table.packed;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the records that the search for due deadlines reads. */
class PackedMapDeadlineTest {
  private static final int KEY_BYTES = 1 + Long.BYTES;
  private static final int RECORD_BYTES = 64;

  private final PackedMap map = new PackedMap(0, new SipHash(1, 2));
  private int visited;

  private static byte[] encode(long deadline, int length) {
    return ByteBuffer.allocate(length).put((byte) Long.BYTES).putLong(deadline).array();
  }

  private void put(long deadline) {
    map.put(
        encode(deadline, RECORD_BYTES), RECORD_BYTES, deadline, PackedMap.RemovalListener.IGNORE);
  }

  private List<Long> removeDue(long now) {
    List<Long> due = new ArrayList<>();
    map.visitDueSegments(
        now,
        0,
        Integer.MAX_VALUE,
        (from, offset, length) -> {
          visited++;
          long deadline = ByteBuffer.wrap(from).getLong(offset + 1);
          if (deadline <= now) {
            due.add(deadline);
          }
          return deadline;
        });
    due.forEach(
        deadline -> map.remove(encode(deadline, KEY_BYTES), PackedMap.RemovalListener.IGNORE));
    return due;
  }

  @ParameterizedTest
  @ValueSource(ints = {25_000, 500_000})
  @Tag("raft")
  void readsOnlyAFewSegmentsForEachExpiredRecord(int size) {
    LongStream.rangeClosed(1, size).forEach(this::put);
    assertThat(removeDue(0)).isEmpty();
    assertThat(visited).isZero();
    map.invalidateDeadlines();
    assertThat(removeDue(0)).isEmpty();
    assertThat(visited).isEqualTo(size);

    visited = 0;
    for (long now = 1; now <= 1_000; now++) {
      assertThat(removeDue(now)).containsExactly(now);
      put(size + now);
    }
    assertThat(visited).isLessThan(1_000 * 100);
  }
}
