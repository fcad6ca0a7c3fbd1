package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Committed;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.table.state.SessionTable;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests with scaled-down sizes that disk usage and the replay after a restart stay bounded while
 * the same keys are updated repeatedly. The bound on disk usage is the sum of the log size that
 * triggers compaction, the segments written until its snapshot is complete, and two snapshots (old
 * and new).
 */
class LogDiskUsageTest {
  private static final Logger log = LoggerFactory.getLogger(LogDiskUsageTest.class);
  private static final int KEYS = 20_000;
  private static final int BATCH = 1_000;

  /** A generous estimate of the size of one record in a snapshot. */
  private static final int RECORD_BYTES = 64;

  private static final int SNAPSHOT_BYTES = KEYS * RECORD_BYTES;
  private static final long BOUND =
      AtomixLogTest.SMALL.compactBytes()
          + 16L * AtomixTuning.MIN_SEGMENT_BYTES
          + 2L * SNAPSHOT_BYTES
          + 64 * 1024;

  @TempDir Path directory;

  @Tag("raft")
  @Test
  void diskUsageStaysBoundedUnderRepeatedUpdates() throws Exception {
    runUpdatesAndAssertDiskBound(1_000_000);
  }

  @Test
  @Tag("raft")
  void diskUsageStaysBoundedForAWeekOfUpdates() throws Exception {
    runUpdatesAndAssertDiskBound(20_000_000);
  }

  @Test
  @Tag("raft")
  @Tag("short")
  void restartReplaysOnlyTheEndOfALogThatIsNotYetCompacted() throws Exception {
    int segments = (int) (AtomixLogTest.SMALL.compactBytes() / AtomixTuning.MIN_SEGMENT_BYTES);
    LogConfig config = singleMemberConfig();
    SessionTable table = new SessionTable();
    long maxReplayed;
    try (AtomixLog raft = new AtomixLog(config, AtomixLogTest.SMALL)) {
      raft.start(table, new RecordingListener());
      long epoch = commit(raft, EntryCodec.encode(new Entry.Open("m1", new UUID(0, 1)))).index();
      long lastIndex = epoch;
      for (int sequence = 1; raft.figures().segments() < segments; sequence++) {
        BatchBuilder batch = new BatchBuilder();
        for (int key = 0; key < BATCH; key++) {
          assertThat(batch.add(new Mutation.Put(session(key, sequence)))).isTrue();
        }
        lastIndex = commit(raft, batch.encode("m1", epoch, sequence)).index();
      }
      // Three segments are full, so the snapshot must cover more than one and a half of them.
      long half = lastIndex / 2;
      await().atMost(Duration.ofMinutes(1)).until(() -> raft.figures().snapshotIndex() > half);
      maxReplayed = lastIndex - half;
    }

    SessionTable restarted = new SessionTable();
    AtomicInteger replayed = new AtomicInteger();
    restarted.onApplied((index, entry, outcome) -> replayed.incrementAndGet());
    try (AtomixLog raft = new AtomixLog(config, AtomixLogTest.SMALL)) {
      raft.start(restarted, new RecordingListener());
      long unused = raft.barrier().get(60, TimeUnit.SECONDS);
      assertThat(restarted.digest()).isEqualTo(table.digest());
      assertThat(replayed.longValue()).isLessThan(maxReplayed);
      assertThat(raft.figures().segments()).as("segments that are kept").isEqualTo(segments);

      raft.snapshot().get(60, TimeUnit.SECONDS);
      assertThat(raft.figures().segments()).as("segments after a requested snapshot").isOne();
    }
  }

  private void runUpdatesAndAssertDiskBound(int updates) throws Exception {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    log.info("-Dssyncd.seed={}", seed);
    SplittableRandom random = new SplittableRandom(seed);
    LogConfig config = singleMemberConfig();
    SessionTable table = new SessionTable();
    long largest = 0;
    try (AtomixLog raft = new AtomixLog(config, AtomixLogTest.SMALL)) {
      raft.start(table, new RecordingListener());
      long epoch = commit(raft, EntryCodec.encode(new Entry.Open("m1", new UUID(0, 1)))).index();
      BatchBuilder batch = new BatchBuilder();
      for (int done = 0; done < updates; done += BATCH) {
        batch.clear();
        for (int i = 0; i < BATCH; i++) {
          assertThat(batch.add(new Mutation.Put(session(random.nextInt(KEYS), done + i)))).isTrue();
        }
        Committed committed = commit(raft, batch.encode("m1", epoch, done / BATCH + 1));
        assertThat(committed.outcome()).isEqualTo(Outcome.APPLIED);
        largest = Math.max(largest, diskUsageBytes());
        assertThat(largest).as("seed %d, after %d updates", seed, done).isLessThan(BOUND);
      }
      assertThat(raft.figures().snapshotIndex()).isPositive();
    }
    log.info("{} updates of {} keys: at most {} bytes of {}", updates, KEYS, largest, BOUND);
    SessionTable again = new SessionTable();
    try (AtomixLog raft = new AtomixLog(config, AtomixLogTest.SMALL)) {
      raft.start(again, new RecordingListener());
      long unused = raft.barrier().get(60, TimeUnit.SECONDS);
      assertThat(again.digest()).isEqualTo(table.digest());
      assertThat(again.count(Kind.HTTP)).isEqualTo(table.count(Kind.HTTP));
    }
  }

  private LogConfig singleMemberConfig() {
    LogConfig baseConfig = new LogCluster(directory, 1, unused -> null, unused -> {}).config("m1");
    return new LogConfig(
            baseConfig.member(),
            directory.resolve("log"),
            baseConfig.cluster(),
            baseConfig.members(),
            baseConfig.electionTimeout(),
            baseConfig.heartbeat(),
            Durability.OS)
        .withPlainText();
  }

  private static HttpSession session(int key, long atMs) {
    byte[] bytes = {(byte) (key >> 24), (byte) (key >> 16), (byte) (key >> 8), (byte) key};
    return new HttpSession(
        new HttpKey("f1", 0, 0, Bytes.of(bytes)), key & 3, Bytes.utf8("10.0.0.1"), atMs);
  }

  private static Committed commit(AtomixLog raft, byte[] entry) throws Exception {
    return raft.propose(entry).get(60, TimeUnit.SECONDS);
  }

  private long diskUsageBytes() {
    long bytes = 0;
    File[] files = directory.resolve("log").toFile().listFiles();
    for (File file : files == null ? new File[0] : files) {
      bytes += file.length();
    }
    return bytes;
  }
}
