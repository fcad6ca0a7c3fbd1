package io.ssyncd.log.atomix.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotReader;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.utils.time.WallClockTimestamp;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Regression tests for snapshot bugs found by random fault injection. The test plays the leader and
 * sends entries and snapshots to one server.
 */
@Execution(ExecutionMode.CONCURRENT)
class CrashSafeSnapshotStoreTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  private StandaloneRaftServer open(String name) throws Exception {
    return new StandaloneRaftServer(Files.createDirectories(directory.resolve(name)), NEVER);
  }

  private static Snapshot write(StandaloneRaftServer server, long index, byte[] content) {
    Snapshot snapshot =
        server.context.getSnapshotStore().newSnapshot(index, new WallClockTimestamp());
    try (SnapshotWriter writer = snapshot.openWriter()) {
      writer.write(content);
    }
    return snapshot;
  }

  private static byte[] read(Snapshot snapshot) {
    try (SnapshotReader reader = snapshot.openReader()) {
      byte[] content = new byte[reader.remaining()];
      reader.read(content);
      return content;
    }
  }

  private static byte[] bytes(int length, int value) {
    byte[] bytes = new byte[length];
    java.util.Arrays.fill(bytes, (byte) value);
    return bytes;
  }

  private List<String> files(String name) throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve(name))) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(file -> file.contains("snapshot"))
          .sorted()
          .toList();
    }
  }

  private static List<String> expectedEntriesUpTo(int last) {
    return IntStream.rangeClosed(2, last).mapToObj(String::valueOf).toList();
  }

  /**
   * Applies the entries up to index 10 on a separate server, and returns the bytes of its snapshot.
   */
  private byte[] createSnapshotAtIndex10(List<RaftLogEntry> entries) throws Exception {
    try (StandaloneRaftServer other = open("other")) {
      other.append("A", 2, 0, 0, entries.subList(0, 10), 10);
      await().atMost(LogCluster.TIMEOUT).until(() -> other.machine.size() == 9);
      CompletableFuture<Void> taken = other.takeSnapshot();
      other.tick();
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> other.machine.snapshotCount() == 1 && !files("other").isEmpty());
      other.append("A", 2, 10, 2, entries.subList(10, 11), 11);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () -> {
                other.tick();
                return taken.isDone();
              });
      Snapshot snapshot = other.context.getSnapshotStore().getCurrentSnapshot();
      assertThat(snapshot.index()).isEqualTo(10);
      return read(snapshot);
    }
  }

  /**
   * Regression test: a follower received a snapshot while finishing its own at the same index.
   * Atomix wrote both to one file and zeroed part of each.
   */
  @Test
  void unfinishedLocalSnapshotDoesNotCorruptSnapshotFromLeader() throws Exception {
    byte[] sent = bytes(3_000, 2);
    try (StandaloneRaftServer server = open("c")) {
      Snapshot own = write(server, 7, bytes(1_000, 1));
      assertThat(server.install("A", 2, 7, sent).status()).isEqualTo(RaftResponse.Status.OK);
      assertThat(read(server.context.getSnapshotStore().getCurrentSnapshot())).isEqualTo(sent);
      // The local snapshot is now a duplicate. Plain Atomix would delete the file that both
      // snapshots shared.
      own.complete();
      assertThat(read(server.context.getSnapshotStore().getCurrentSnapshot())).isEqualTo(sent);
      assertThat(files("c")).containsExactly("ssyncd-7.snapshot");
    }
  }

  /**
   * Regression test: a follower took a snapshot before loading a newer one from the leader. It
   * overwrote the received file with stale state under the new index, and silently lost the entries
   * in between.
   */
  @Test
  void followerLoadsReceivedSnapshotBeforeTakingLocalSnapshot() throws Exception {
    try (StandaloneRaftServer server = open("c")) {
      List<RaftLogEntry> entries = server.proposals(2, 12);
      byte[] snapshotAtIndex10 = createSnapshotAtIndex10(entries);
      server.append("A", 2, 0, 0, entries.subList(0, 10), 5);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.machine.size() == 4);
      server.install("A", 2, 10, snapshotAtIndex10);
      // Entries 6 to 10 are now committed, but are skipped because the installed snapshot covers
      // them.
      server.append("A", 2, 10, 2, List.of(), 10);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getLastApplied() == 10);
      assertThat(server.machine.size()).isEqualTo(4);
      CompletableFuture<Void> taken = server.takeSnapshot();
      tickUntil(server, () -> taken.isDone() || server.machine.snapshotCount() > 0);
      server.append("A", 2, 10, 2, entries.subList(10, 12), 12);
      tickUntil(server, () -> taken.isDone() && server.context.getLastApplied() == 12);
      assertThat(server.machine.entries()).isEqualTo(expectedEntriesUpTo(12));
      assertThat(read(server.context.getSnapshotStore().getCurrentSnapshot()))
          .isEqualTo(snapshotAtIndex10);
    }
  }

  /**
   * After a restart, the state stays empty until the first entry after the snapshot is applied. No
   * snapshot may be taken before then.
   */
  @Test
  void restartedMemberTakesNoSnapshotUntilItsStateIsLoaded() throws Exception {
    List<RaftLogEntry> entries;
    try (StandaloneRaftServer server = open("c")) {
      entries = server.proposals(2, 11);
      byte[] snapshotAtIndex10 = createSnapshotAtIndex10(entries);
      server.append("A", 2, 0, 0, entries.subList(0, 10), 5);
      server.install("A", 2, 10, snapshotAtIndex10);
      server.syncer.whenSynced().get(5, TimeUnit.SECONDS);
    }
    try (StandaloneRaftServer server = open("c")) {
      server.append("A", 2, 10, 2, List.of(), 10);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getLastApplied() == 10);
      CompletableFuture<Void> taken = server.takeSnapshot();
      tickUntil(server, () -> taken.isDone() || server.machine.snapshotCount() > 0);
      server.append("A", 2, 10, 2, entries.subList(10, 11), 11);
      tickUntil(server, () -> taken.isDone() && server.context.getLastApplied() == 11);
      assertThat(server.machine.entries()).isEqualTo(expectedEntriesUpTo(11));
    }
  }

  /** Whenever the power fails, the newest file with a final snapshot name must be complete. */
  @Test
  void deletesOldSnapshotOnlyAfterNewOneIsDurable() throws Exception {
    List<List<String>> seen = new ArrayList<>();
    List<byte[]> contents = new ArrayList<>();
    try (StandaloneRaftServer server = open("c")) {
      CrashSafeSnapshotStore store =
          new CrashSafeSnapshotStore(
              server.storage,
              () -> {
                seen.add(files("c"));
                contents.add(Files.readAllBytes(directory.resolve("c/" + seen.get(0).get(0))));
              },
              new FatalErrorHandler(why -> {}));
      for (long index : new long[] {3, 8}) {
        Snapshot snapshot = store.newSnapshot(index, new WallClockTimestamp());
        try (SnapshotWriter writer = snapshot.openWriter()) {
          writer.write(bytes(500, (int) index));
        }
        assertThat(files("c")).doesNotContain("ssyncd-" + index + ".snapshot");
        snapshot.complete();
      }
      assertThat(seen)
          .containsExactly(
              List.of("ssyncd-3.snapshot"), List.of("ssyncd-3.snapshot", "ssyncd-8.snapshot"));
      assertThat(contents.get(0)).hasSizeGreaterThan(500).contains(bytes(500, 3));
      assertThat(files("c")).containsExactly("ssyncd-8.snapshot");
      // The store also drops the deleted snapshot from memory.
      assertThat(store.getSnapshot(3)).isNull();
      assertThat(store.getSnapshot(8)).isSameAs(store.getCurrentSnapshot());
    }
  }

  /**
   * Regression test: after a failure to finish a received snapshot, Atomix kept the partial file
   * and appended the last chunk twice.
   */
  @Test
  void failureToFinishSnapshotHaltsMember() throws Exception {
    try (StandaloneRaftServer server = open("c")) {
      FatalErrorHandler halt = new FatalErrorHandler(why -> {});
      CrashSafeSnapshotStore store = new CrashSafeSnapshotStore(server.storage, () -> {}, halt);
      SnapshotWriter writer = store.newSnapshot(3, new WallClockTimestamp()).openWriter();
      writer.write(bytes(500, 3));
      writer.buffer().close(); // Syncing the snapshot fails because its buffer is already closed.
      assertThatExceptionOfType(FatalErrorHandler.HaltedError.class).isThrownBy(writer::close);
      assertThat(halt.haltReason()).contains("save", "index 3");
    }
  }

  @Test
  void failureToCreateSnapshotFileHaltsMember() throws Exception {
    try (StandaloneRaftServer server = open("c")) {
      FatalErrorHandler halt = new FatalErrorHandler(why -> {});
      CrashSafeSnapshotStore store = new CrashSafeSnapshotStore(server.storage, () -> {}, halt);
      Snapshot snapshot = store.newSnapshot(3, new WallClockTimestamp());
      Files.createDirectory(directory.resolve("c/ssyncd-3.snapshot.new-1"));
      assertThatExceptionOfType(FatalErrorHandler.HaltedError.class)
          .isThrownBy(snapshot::openWriter);
      assertThat(halt.haltReason()).contains("save", "index 3");
    }
  }

  @Test
  void deletesUnfinishedSnapshotOnStart() throws Exception {
    try (StandaloneRaftServer server = open("c")) {
      Snapshot unused = write(server, 7, bytes(100, 1));
      assertThat(files("c")).hasSize(1);
    }
    try (StandaloneRaftServer server = open("c")) {
      assertThat(files("c")).isEmpty();
      assertThat(server.context.getSnapshotStore().getCurrentSnapshot()).isNull();
    }
  }

  private static void tickUntil(StandaloneRaftServer server, BooleanSupplier until) {
    await()
        .atMost(LogCluster.TIMEOUT)
        .until(
            () -> {
              server.tick();
              return until.getAsBoolean();
            });
  }
}
