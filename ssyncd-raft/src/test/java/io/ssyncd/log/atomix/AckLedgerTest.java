package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.storage.log.entry.InitializeEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.guard.CommitIndexNotifier;
import io.ssyncd.log.atomix.guard.ElectionEligibility;
import io.ssyncd.log.atomix.guard.RaftConfigurationTracker;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a member detects a log that is shorter than the last index it acknowledged. Plain
 * Atomix lets such a member take part, so two damaged members out of three can lose committed
 * entries.
 */
@Tag("raft")
class AckLedgerTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  private static List<RaftLogEntry> entries(long term, int count) {
    List<RaftLogEntry> entries = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      entries.add(new InitializeEntry(term, 1_700_000_000_000L + i));
    }
    return entries;
  }

  private void assertAppendedAndSynced(
      StandaloneRaftServer server, AppendResponse response, long lastIndex) throws Exception {
    assertThat(response.succeeded()).isTrue();
    server.syncer.whenSynced().get(5, TimeUnit.SECONDS);
    assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(lastIndex);
  }

  private void flipBit(String file, long at) throws Exception {
    try (RandomAccessFile open = new RandomAccessFile(directory.resolve(file).toFile(), "rw")) {
      open.seek(at);
      int was = open.read();
      open.seek(at);
      open.write(was ^ 1);
    }
  }

  private StandaloneRaftServer open() throws Exception {
    return new StandaloneRaftServer(directory, NEVER);
  }

  @Test
  void refusesToStartWhenLogIsShorterThanAcknowledgedIndex() throws Exception {
    try (StandaloneRaftServer server = open()) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 100)), 100);
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(100);
      assertThat(server.ledgers.acks().acknowledgedTerm()).isEqualTo(2);
    }
    flipBit("ssyncd-1.log", 600);
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(this::open)
        .withMessageContainingAll("index 100", "term 2")
        .withMessageContaining(directory.resolve("ssyncd-1.log").toString())
        .withMessageContaining("wrong checksum")
        .withMessageContaining("mv " + directory + " " + directory + ".damaged");
  }

  @Test
  void truncatesLogAtCorruptEntryThatWasNeverAcknowledged() throws Exception {
    long end;
    try (StandaloneRaftServer server = open()) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 100)), 100);
      // These ten entries are written but not synced, so they do not count as acknowledged.
      assertThat(server.append("A", 2, 100, 2, entries(2, 10)).lastLogIndex()).isEqualTo(110);
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(100);
      end = new java.io.File(directory.toFile(), "ssyncd-1.log").length();
      assertThat(end).isEqualTo(AtomixTuning.MIN_SEGMENT_BYTES);
    }
    long entryBytes = entryBytes();
    flipBit("ssyncd-1.log", 64 + 104 * entryBytes + 12);
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(104);
      // The entries after the torn one are intact and as large as the new entry, so they could be
      // mistaken for its successors.
      assertAppendedAndSynced(server, server.append("A", 2, 104, 2, entries(2, 1)), 105);
    }
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(105);
    }
  }

  private long entryBytes() throws Exception {
    try (RandomAccessFile open =
        new RandomAccessFile(directory.resolve("ssyncd-1.log").toFile(), "r")) {
      open.seek(64);
      return 8L + open.readInt();
    }
  }

  /**
   * When a shorter log suffix overwrites a longer one, the rest of the old suffix must stay
   * deleted.
   */
  @Test
  void truncatedEntriesDoNotReappearAfterRestart() throws Exception {
    try (StandaloneRaftServer server = open()) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 10)), 10);
      assertAppendedAndSynced(server, server.append("B", 3, 5, 2, entries(3, 1)), 6);
    }
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(6);
      assertThat(server.context.getLogWriter().getLastEntry().entry().term()).isEqualTo(3);
    }
  }

  @Test
  void lowersAcknowledgedIndexBeforeTruncatingLog() throws Exception {
    try (StandaloneRaftServer server = open()) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 10)), 10);
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(10);
      server.append("B", 3, 5, 2, entries(3, 1));
      // The log is already truncated to index 5, but the new entry is not synced yet.
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(5);
      server.syncer.whenSynced().get(5, TimeUnit.SECONDS);
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(6);
      assertThat(server.ledgers.acks().acknowledgedTerm()).isEqualTo(3);
    }
    open().close();
  }

  /** A follower that receives a snapshot restarts its log after the snapshot's index. */
  @Test
  void restartSucceedsIfLogBeginsRightAfterSnapshot() throws Exception {
    try (StandaloneRaftServer server = open()) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 10)), 10);
      writeEmptySnapshot(server, 5_000);
      assertAppendedAndSynced(server, server.append("A", 2, 5_000, 0, entries(2, 3)), 5_003);
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(5_003);
    }
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(5_003);
    }
  }

  /**
   * A log reset deletes the old segments before the new segment is synced, so a power loss can
   * leave an empty log.
   */
  @Test
  void startsFromSnapshotIfPowerLossLeftLogEmpty() throws Exception {
    try (StandaloneRaftServer server = open()) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 10)), 10);
      writeEmptySnapshot(server, 5_000);
      assertThat(server.append("A", 2, 5_000, 0, entries(2, 3)).succeeded()).isTrue();
    }
    Path log = directory.resolve("ssyncd-2.log");
    Files.write(log, new byte[(int) Files.size(log)]);
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isZero();
      assertThat(CrashSafeSnapshotStore.of(server.context).index()).isEqualTo(5_000);
      // The member must not stand for election, nor vote for a candidate whose log ends before the
      // snapshot (Raft paper, section 5.4.1).
      ElectionEligibility eligibility =
          new ElectionEligibility(
              server.context,
              new RaftConfigurationTracker(server.config, server.context),
              new VotingRestrictionAfterLogLoss(server.config),
              new CommitIndexNotifier(server.context, server.context.getProtocol()::append),
              new LastContactTracker());
      assertThat(
              eligibility
                  .callOnRaftThread(eligibility::mayStandForElection)
                  .get(5, TimeUnit.SECONDS))
          .isFalse();
      assertThat(eligibility.mayVoteFor(new LastLogPosition(2, 4_999)).get(5, TimeUnit.SECONDS))
          .isFalse();
      assertThat(eligibility.mayVoteFor(new LastLogPosition(2, 5_000)).get(5, TimeUnit.SECONDS))
          .isTrue();
    }
  }

  private static void writeEmptySnapshot(StandaloneRaftServer server, long index)
      throws IOException {
    try (CrashSafeSnapshotStore.Draft draft =
        CrashSafeSnapshotStore.of(server.context).create(index, 0)) {
      draft.finish();
      draft.adopt();
    }
  }

  /**
   * A disk writes pages in any order. Here the new entry reaches the disk but the end marker after
   * it does not, so truncated entries of an older term seem to follow the new entry.
   */
  @Test
  void truncatedEntriesDoNotReappearAfterPowerLoss() throws Exception {
    Path log = directory.resolve("ssyncd-1.log");
    AtomicReference<byte[]> synced = new AtomicReference<>(new byte[0]);
    byte[] written;
    try (StandaloneRaftServer server =
        new StandaloneRaftServer(directory, NEVER, () -> synced.set(Files.readAllBytes(log)))) {
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 10)), 10);
      assertThat(server.append("B", 3, 5, 2, entries(3, 1)).succeeded()).isTrue();
      written = Files.readAllBytes(log);
    }
    int entryBytes = (int) entryBytes();
    byte[] left = synced.get();
    System.arraycopy(written, 0, left, 0, 64 + 6 * entryBytes);
    Files.write(log, left);
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(6);
    }
  }

  /**
   * Compaction deleted two log segments, but only the deletion of the second one reached the disk.
   */
  @Test
  void deletesObsoleteLogSegmentLeftBehindByCrash() throws Exception {
    Path first = directory.resolve("ssyncd-1.log");
    try (StandaloneRaftServer server = open()) {
      for (int round = 0; round < 80; round++) {
        long before = round * 2_000L;
        server.append("A", 2, before, before == 0 ? 0 : 2, entries(2, 2_000));
      }
      assertAppendedAndSynced(server, server.append("A", 2, 160_000, 2, entries(2, 1)), 160_001);
      assertThat(directory.resolve("ssyncd-3.log")).exists();
      writeEmptySnapshot(server, 160_001);
    }
    Files.delete(directory.resolve("ssyncd-2.log"));
    try (StandaloneRaftServer server = open()) {
      assertThat(first).doesNotExist();
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(160_001);
    }
  }

  @Test
  void keepsCommittedEntriesWhenLeaderResendsItsLog() throws Exception {
    try (StandaloneRaftServer server = open()) {
      String file = "ssyncd-2.log";
      assertAppendedAndSynced(server, server.append("A", 2, 0, 0, entries(2, 5)), 5);
      writeEmptySnapshot(server, 5);
      // A previous term of 0 means that the leader's log starts at index 6, right after the
      // snapshot.
      assertAppendedAndSynced(server, server.append("A", 2, 5, 0, entries(2, 10)), 15);
      assertAppendedAndSynced(server, server.append("A", 2, 15, 2, entries(2, 1), 12), 16);
      assertAppendedAndSynced(server, server.append("B", 3, 7, 0, entries(2, 1)), 16);
      assertThat(server.ledgers.acks().acknowledgedIndex()).isEqualTo(16);
      assertThat(directory.resolve(file)).exists();
    }
  }

  @Test
  void truncatingLogDeletesSegmentsBeyondItsNewEnd() throws Exception {
    int perRound = 2_000;
    try (StandaloneRaftServer server = open()) {
      for (int round = 0; round < 30; round++) {
        long before = (long) round * perRound;
        server.append("A", 2, before, before == 0 ? 0 : 2, entries(2, perRound));
      }
      assertAppendedAndSynced(
          server, server.append("A", 2, 30L * perRound, 2, entries(2, 1)), 30L * perRound + 1);
      assertThat(directory.resolve("ssyncd-2.log")).exists();
      // This conflicting entry truncates the log, which deletes the newest segment.
      assertAppendedAndSynced(server, server.append("B", 3, 100, 2, entries(3, 1)), 101);
      assertThat(directory.resolve("ssyncd-2.log")).doesNotExist();
    }
    try (StandaloneRaftServer server = open()) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(101);
    }
  }
}
