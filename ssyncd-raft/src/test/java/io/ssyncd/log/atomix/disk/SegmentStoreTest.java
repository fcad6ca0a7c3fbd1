package io.ssyncd.log.atomix.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

class SegmentStoreTest {
  private static final int SEGMENT_BYTES = 16 * 1024;
  private static final int MAX_ENTRY_BYTES = 64 * 1024;

  @TempDir Path directory;

  private SegmentStore open() throws IOException {
    SegmentStore store = new SegmentStore(directory, "test", SEGMENT_BYTES, MAX_ENTRY_BYTES);
    boolean unused = store.eraseStaleBytes();
    store.evictUnusedPages();
    return store;
  }

  @Test
  void behavesLikeAListUnderRandomOperations() throws IOException {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    LoggerFactory.getLogger(SegmentStoreTest.class).info("The seed is {}.", seed);
    Random random = new Random(seed);
    NavigableMap<Long, byte[]> expected = new TreeMap<>();
    SegmentStore.Cursor cursor = new SegmentStore.Cursor();
    SegmentStore store = open();
    long next = 1;
    try {
      for (int step = 0; step < 200; step++) {
        for (int count = 1 + random.nextInt(400); count > 0; count--) {
          // Equal sizes let a new entry end exactly where a discarded one begins.
          byte[] payload = new byte[random.nextInt(50) == 0 ? 1 + random.nextInt(3_000) : 16];
          random.nextBytes(payload);
          store.append(ByteBuffer.wrap(payload));
          expected.put(next++, payload);
        }
        long index = random.nextLong(expected.firstKey(), next);
        switch (random.nextInt(8)) {
          case 0, 1, 2 -> {
            store.truncate(index - 1);
            expected.tailMap(index).clear();
            next = index;
          }
          case 3, 4 -> {
            for (Path file : store.compact(index)) {
              Files.delete(file);
            }
            assertThat(store.firstIndex()).isLessThanOrEqualTo(index);
            expected.headMap(store.firstIndex()).clear();
          }
          case 5 -> {
            next = index + random.nextInt(1_000);
            store.reset(next);
            expected.clear();
          }
          default -> {}
        }
        if (random.nextInt(3) == 0) {
          store.close();
          store = open();
          cursor = new SegmentStore.Cursor();
        }
        assertThat(store.lastIndex()).as("seed %d", seed).isEqualTo(next - 1);
        assertThat(store.firstIndex()).as("seed %d", seed).isEqualTo(next - expected.size());
        for (Map.Entry<Long, byte[]> entry :
            expected.tailMap(index - random.nextInt(300)).entrySet()) {
          assertThat(store.read(entry.getKey(), cursor))
              .as("seed %d", seed)
              .isEqualTo(ByteBuffer.wrap(entry.getValue()));
        }
      }
    } finally {
      store.close();
    }
  }

  @Test
  void evictionKeepsAnEntryThatEndsNearAPageOrSegmentBoundary() throws IOException {
    int overhead = SegmentFile.HEADER_BYTES + 2 * SegmentFile.ENTRY_HEADER_BYTES;
    for (int markerEnd : new int[] {4095, 4096, 4097, 4104, 4105, SEGMENT_BYTES}) {
      byte[] payload = new byte[markerEnd - overhead];
      Arrays.fill(payload, (byte) 1);
      try (SegmentStore store = open()) {
        store.reset(1);
        store.append(ByteBuffer.wrap(payload));
      }
      try (SegmentStore store = open()) {
        assertThat(store.read(1, new SegmentStore.Cursor())).isEqualTo(ByteBuffer.wrap(payload));
        assertThat(store.pathOf(1)).hasSize(SEGMENT_BYTES);
      }
    }
  }

  /** Linux can evict the pages of a failed sync while a paused member postpones their rewrite. */
  @Test
  void rewriteRefusesAnEntryThatWasLostAfterTheStart() throws IOException {
    try (SegmentStore store = open()) {
      store.append(ByteBuffer.wrap(new byte[] {1}));
      store.rewriteAfter(0);
      try (RandomAccessFile file = new RandomAccessFile(store.pathOf(1).toFile(), "rw")) {
        file.seek(SegmentFile.HEADER_BYTES + SegmentFile.ENTRY_HEADER_BYTES);
        file.write(0);
      }

      assertThatThrownBy(() -> store.rewriteAfter(0)).hasMessageContaining("checksum");
    }
  }

  @Test
  void recoversFromACrashDuringEviction() throws IOException {
    try (SegmentStore store = open();
        RandomAccessFile file = new RandomAccessFile(store.pathOf(1).toFile(), "rw")) {
      store.append(ByteBuffer.allocate(8));
      file.setLength(4096);
    }
    assertThat(LogScanResult.scan(directory, "test", MAX_ENTRY_BYTES, 0).damage()).isNull();
    try (SegmentStore store = open()) {
      assertThat(store.lastIndex()).isEqualTo(1);
      assertThat(store.hasNewestFileShrunk()).isFalse();
    }
  }

  @Test
  void detectsEveryFlippedBitOfAnEntry() throws IOException {
    try (SegmentStore store = open();
        RandomAccessFile file = new RandomAccessFile(store.pathOf(1).toFile(), "rw")) {
      store.append(ByteBuffer.allocate(8));
      store.append(ByteBuffer.allocate(8));
      for (int bit = 0; bit < 2 * (SegmentFile.ENTRY_HEADER_BYTES + 8) * Byte.SIZE; bit++) {
        flip(file, bit);
        assertThatIOException()
            .isThrownBy(() -> store.read(2, new SegmentStore.Cursor()))
            .withMessageContaining("test-1.log");
        assertThat(store.findDamage(store.rangesUpTo(2).get(0))).isNotNull();
        flip(file, bit);
      }
      assertThat(store.findDamage(store.rangesUpTo(2).get(0))).isNull();
    }
  }

  private static void flip(RandomAccessFile file, int bit) throws IOException {
    int offset = SegmentFile.HEADER_BYTES + bit / Byte.SIZE;
    file.seek(offset);
    int value = file.read();
    file.seek(offset);
    file.write(value ^ (1 << (bit % Byte.SIZE)));
  }
}
