package io.ssyncd.table.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

@Tag("raft")
class TableMemoryTest {
  private static final Logger log = LoggerFactory.getLogger(TableMemoryTest.class);
  private static final int BATCH = 500;

  /**
   * The heap limit per record. The daemon's budget is 400 bytes per session: 40 MB of its 400 MB
   * for 100,000 sessions.
   */
  private static final int MAX_BYTES_PER_RECORD = 250;

  @ParameterizedTest
  @ValueSource(ints = {100_000, 1_000_000})
  void heapUsagePerPoundSessionStaysWithinLimitAfterUpdates(int records) throws IOException {
    IntFunction<Mutation> put =
        i ->
            new Mutation.Put(
                new HttpSession(
                    new HttpKey("f1", 0, i % 3, Bytes.utf8(String.format("%032d", i))),
                    i % 20,
                    Bytes.utf8("10.0.0." + i % 20),
                    System.nanoTime()));
    measure("http", records, put);
  }

  @ParameterizedTest
  @ValueSource(ints = {100_000, 1_000_000})
  void heapUsagePerXtRecentEntryStaysWithinLimit(int records) throws IOException {
    IntFunction<Mutation> put =
        i ->
            new Mutation.Put(
                new RecentEntry(
                    new RecentKey("T1", Bytes.of(ByteBuffer.allocate(4).putInt(i).array())),
                    64,
                    System.nanoTime()));
    measure("recent", records, put);
  }

  private static void measure(String what, int records, IntFunction<Mutation> put)
      throws IOException {
    long before = usedHeapBytes();
    SessionTableFixture fixture = SessionTableFixture.withOpenEpoch();
    fill(fixture, records, put);
    fill(fixture, records, put);
    double filled = (double) (usedHeapBytes() - before) / records;
    byte[] snapshot = fixture.snapshot();
    fixture.table = new SessionTable();
    long beforeRestore = usedHeapBytes();
    fixture.table = SessionTableFixture.fromSnapshot(snapshot);
    double restored = (double) (usedHeapBytes() - beforeRestore) / records;
    log.info("{} {}: {} bytes each, {} restored", records, what, filled, restored);
    assertThat(filled).isLessThan(MAX_BYTES_PER_RECORD);
    assertThat(restored).isLessThan(MAX_BYTES_PER_RECORD);
    assertThat(fixture.table.counts().values()).containsExactly(records);
    assertThat(snapshot).isNotEmpty();
  }

  private static void fill(SessionTableFixture fixture, int records, IntFunction<Mutation> put) {
    for (int from = 0; from < records; from += BATCH) {
      List<Mutation> batch = new ArrayList<>();
      for (int i = from; i < from + BATCH; i++) {
        batch.add(put.apply(i));
      }
      fixture.apply(batch);
    }
  }

  private static long usedHeapBytes() {
    for (int i = 0; i < 3; i++) {
      System.gc();
    }
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }
}
