package io.ssyncd.log.atomix.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.StorageLevel;
import io.atomix.utils.serializer.Namespace;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FastSeekingRaftLogTest {
  private static final AtomicInteger decoded = new AtomicInteger();

  @TempDir Path directory;

  /**
   * A log entry that counts how often it is decoded. The deserializer calls the no-argument
   * constructor.
   */
  public static final class CountedEntry extends RaftLogEntry {
    public CountedEntry() {
      super(0);
      decoded.incrementAndGet();
    }

    CountedEntry(long term) {
      super(term);
    }
  }

  private RaftLog open(int segmentBytes) {
    return RaftLog.builder()
        .withName("log")
        .withDirectory(directory.toFile())
        .withStorageLevel(StorageLevel.MAPPED)
        .withNamespace(Namespace.builder().register(CountedEntry.class).build())
        .withMaxSegmentSize(segmentBytes)
        .withMaxEntrySize(256)
        .build();
  }

  private static void append(RaftLog log, long firstTerm, int count) {
    for (int i = 0; i < count; i++) {
      log.writer().append(new CountedEntry(firstTerm + i));
    }
  }

  @Test
  void openingReaderAtEndOfLogDoesNotDecodeWholeSegment() {
    try (RaftLog log = open(1 << 20)) {
      append(log, 1, 20_000);
      decoded.set(0);

      RaftLogReader reader = new FastSeekingRaftLog(log).openReader(20_001);

      assertThat(decoded.get()).isBetween(1, 1_000);
      append(log, 77, 1);
      assertThat(reader.next().entry().term()).isEqualTo(77);
    }
  }

  @Test
  @Tag("raft")
  void readerPositionsMatchAtomixAfterTruncationCompactionAndRestart() {
    try (RaftLog log = open(8 << 10)) {
      assertSamePositions(log);
      append(log, 1, 2_000);
      log.writer().truncate(1_500);
      append(log, 1L << 40, 700);
      log.compact(900);
      assertSamePositions(log);
    }
    try (RaftLog log = open(8 << 10)) {
      assertSamePositions(log);
    }
  }

  private static void assertSamePositions(RaftLog log) {
    RaftLog indexed = new FastSeekingRaftLog(log);
    for (long index = 1; index <= log.writer().getLastIndex() + 2; index++) {
      try (RaftLogReader expected = log.openReader(index);
          RaftLogReader actual = indexed.openReader(index)) {
        assertThat(describe(actual)).as("index %d", index).isEqualTo(describe(expected));
      }
    }
  }

  private static String describe(RaftLogReader reader) {
    return "next index %d, previous term %d, next term %d"
        .formatted(
            reader.getNextIndex(),
            reader.getCurrentEntry() == null ? -1 : reader.getCurrentEntry().entry().term(),
            reader.hasNext() ? reader.next().entry().term() : -1);
  }
}
