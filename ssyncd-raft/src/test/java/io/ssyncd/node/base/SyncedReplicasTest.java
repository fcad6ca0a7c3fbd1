package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.base.SyncedReplicas.Recovered;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SyncedReplicasTest {
  private static final Kind KIND = Kind.HAPROXY;
  private static final Scope TABLE = new Scope(KIND, "t");
  private static final Bytes NOTE = Bytes.of(new byte[ProposalChannel.MAX_NOTE_BYTES]);

  @TempDir Path directory;

  /** Has only even indexes, because Raft's own entries never reach the state machine. */
  private final TreeMap<Long, byte[]> log = new TreeMap<>();

  private String identity = "0123456789abcdef";
  private long freeHeapBytes = 1L << 30;
  private SessionTable table;
  private SyncedReplicas synced;

  @BeforeEach
  void startFirstDaemon() {
    assertThat(restart()).isEmpty();
    commit(new Entry.Open("a", new UUID(0, 1)));
  }

  private static OpaqueRecord record(int key, long usedMs) {
    return new OpaqueRecord(new OpaqueKey(TABLE, Bytes.utf8("k" + key)), usedMs, Bytes.utf8("v"));
  }

  private long commit(Entry entry) {
    long index = table.appliedIndex() + 2;
    log.put(index, EntryCodec.encode(entry));
    table.apply(index, log.get(index));
    return index;
  }

  private long commit(List<Mutation> changes) {
    return commit(new Entry.Batch("a", table.epoch(), table.sequence() + 1, changes));
  }

  private long put(int key, long usedMs) {
    return commit(List.of(new Mutation.Put(record(key, usedMs))));
  }

  private byte[] snapshot() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    table.writeSnapshot(bytes);
    return bytes.toByteArray();
  }

  private void beginStart() {
    table = new SessionTable();
    synced =
        new SyncedReplicas(
            directory,
            table,
            () -> Optional.of(identity),
            this::replayStoredLog,
            Runnable::run,
            () -> freeHeapBytes);
    synced.beforeReplay();
  }

  private SessionTable replayStoredLog(Consumer<SessionTable> prepare) {
    SessionTable copy = new SessionTable();
    prepare.accept(copy);
    log.forEach(copy::apply);
    return copy;
  }

  private byte[] adoptSnapshot() throws IOException {
    table.beforeAdopting(table.appliedIndex());
    return snapshot();
  }

  private Path copy() {
    return directory.resolve("synced-haproxy.records");
  }

  private void replay() {
    log.tailMap(table.appliedIndex(), false).forEach(table::apply);
  }

  private Optional<Recovered> endStart() {
    synced.afterReplay();
    return synced.whenRecovered(KIND).join();
  }

  private Optional<Recovered> restart() {
    beginStart();
    replay();
    return endStart();
  }

  private Optional<Recovered> restartFrom(byte[] snapshot) throws IOException {
    beginStart();
    table.readSnapshot(new ByteArrayInputStream(snapshot));
    replay();
    return endStart();
  }

  @Test
  void viewHasTheRecordsOfTheMarkedIndexWhateverFollows() {
    for (int from = 0; from < 5000; from += 1000) {
      commit(
          IntStream.range(from, from + 1000)
              .<Mutation>mapToObj(i -> new Mutation.Put(record(i, 1)))
              .toList());
    }
    synced.mark(KIND, table.appliedIndex(), NOTE);
    put(1, 2);
    put(5000, 2);

    Recovered found = restart().orElseThrow();
    commit(
        IntStream.range(0, 4000)
            .<Mutation>mapToObj(i -> new Mutation.Delete(record(i, 1).key()))
            .toList());

    TableView view = found.records();
    assertThat(table.count(KIND)).isEqualTo(1001);
    assertThat(found.note()).isEqualTo(NOTE);
    assertThat(view.counts()).isEqualTo(Map.of(TABLE, 5000));
    assertThat(view.records(TABLE)).hasSize(5000).allMatch(each -> each.usedMs() == 1);
    assertThat(IntStream.range(0, 5000))
        .allMatch(i -> record(i, 1).equals(view.get(record(i, 1).key())));
    assertThat(view.get(record(5000, 2).key())).isNull();
    assertThat(view.records(new Scope(Kind.NFT, "t"))).isEmpty();
    assertThat(synced.whenRecovered(Kind.HAPROXY_MAP).join()).isEmpty();
  }

  @Test
  void markBetweenTwoEntriesExcludesTheLaterOne() {
    long index = put(1, 1);
    put(1, 2);
    synced.mark(KIND, index + 1, NOTE);

    assertThat(restart().orElseThrow().records().records(TABLE)).containsExactly(record(1, 1));
  }

  @Test
  void markNeverExceedsTheAppliedIndex() {
    synced.mark(KIND, put(1, 1) + 100, NOTE);
    put(1, 2);

    assertThat(restart().orElseThrow().records().records(TABLE)).containsExactly(record(1, 1));
  }

  @Test
  void markSurvivesDaemonsThatReleaseItAndSetNone() {
    synced.mark(KIND, put(1, 1), NOTE);
    assertThat(restart()).isPresent();
    synced.release(KIND);
    put(1, 2);

    assertThat(synced.whenRecovered(KIND).join()).isEmpty();
    assertThat(restart().orElseThrow().records().records(TABLE)).containsExactly(record(1, 1));
  }

  @Test
  void newerSnapshotServesOnlyIfItHasTheSameRecords() throws IOException {
    synced.mark(KIND, put(1, 1), NOTE);
    assertThat(restartFrom(snapshot())).isPresent();
    commit(new Entry.Mark(new UUID(0, 2)));
    assertThat(restartFrom(snapshot())).isPresent();

    put(1, 2);

    assertThat(restartFrom(snapshot())).isEmpty();
  }

  @Test
  void newerSnapshotDoesNotServeAMarkThatLaggedBehind() throws IOException {
    long index = put(1, 1);
    put(1, 2);
    synced.mark(KIND, index, NOTE);

    assertThat(restartFrom(snapshot())).isEmpty();
  }

  @Test
  void nearlyFullHeapPreventsTheCopyButNotTheSnapshot() throws IOException {
    synced.mark(KIND, put(1, 1), NOTE);
    put(1, 2);
    freeHeapBytes = 32L << 20;

    assertThat(restartFrom(adoptSnapshot())).isEmpty();
    assertThat(copy()).doesNotExist();
    assertThat(table.get(record(1, 2).key())).isEqualTo(record(1, 2));
  }

  @Test
  void copyOutlastsSnapshotsUntilAMarkReachesTheLastOne() throws IOException {
    synced.mark(KIND, put(1, 1), NOTE);
    put(1, 2);
    Recovered found = restartFrom(adoptSnapshot()).orElseThrow();
    assertThat(found.records().records(TABLE)).containsExactly(record(1, 1));
    assertThat(found.note()).isEqualTo(NOTE);
    long lagging = put(1, 3);
    put(1, 4);
    byte[] second = adoptSnapshot();
    synced.mark(KIND, lagging, NOTE);
    assertThat(restartFrom(second).orElseThrow().records().get(record(1, 1).key()))
        .isEqualTo(record(1, 1));

    synced.mark(KIND, table.appliedIndex(), NOTE);

    assertThat(copy()).doesNotExist();
    assertThat(restartFrom(adoptSnapshot()).orElseThrow().records().records(TABLE))
        .containsExactly(record(1, 4));
    assertThat(copy()).doesNotExist();
  }

  @Test
  void purgeErasesTheCopyAndPreventsAnother() throws IOException {
    synced.mark(KIND, put(1, 1), NOTE);
    put(1, 2);
    adoptSnapshot();
    assertThat(copy()).exists();

    eraseDisks();
    assertThat(copy()).doesNotExist();

    synced.mark(KIND, put(1, 3), NOTE);
    eraseDisks();
    adoptSnapshot();
    assertThat(copy()).doesNotExist();
  }

  private void eraseDisks() {
    commit(new Entry.Purge(List.of(new Mutation.Delete(record(1, 1).key())), true, 0));
  }

  @Test
  void damagedOrForeignCopyGivesNoViewAndIsDeleted() throws IOException {
    synced.mark(KIND, put(1, 1), NOTE);
    put(1, 2);
    byte[] snapshot = adoptSnapshot();
    byte[] intact = Files.readAllBytes(copy());
    for (int offset : List.of(25, intact.length - 6)) {
      byte[] flipped = intact.clone();
      flipped[offset] ^= 1;
      Files.write(copy(), flipped);
      assertThat(restartFrom(snapshot)).isEmpty();
      assertThat(copy()).doesNotExist();
    }
    Files.write(copy(), intact);
    identity = "fedcba9876543210";
    assertThat(restartFrom(snapshot)).isEmpty();
    assertThat(copy()).doesNotExist();
  }

  @Test
  void snapshotWaitsUntilTheSavedMarkHasReachedIt() throws IOException {
    assertThat(table.whenEarlierStatesAreObsolete()).isDone();
    synced.mark(KIND, put(1, 1), NOTE);
    assertThat(table.whenEarlierStatesAreObsolete()).isDone();
    assertThat(restart()).isPresent();
    long earlier = put(1, 2);
    long captured = put(1, 3);
    byte[] snapshot = snapshot();
    CompletableFuture<?> gate = table.whenEarlierStatesAreObsolete();
    put(1, 4);

    assertThat(gate).isNotDone();
    synced.mark(KIND, earlier, NOTE);
    assertThat(gate).isNotDone();
    synced.mark(KIND, captured, NOTE);

    assertThat(gate).isDone();
    assertThat(restartFrom(snapshot).orElseThrow().records().records(TABLE))
        .containsExactly(record(1, 3));
  }

  @Test
  void absentProxyDelaysOnlyOneSnapshotUntilItReturns() {
    synced.mark(KIND, put(1, 1), NOTE);
    put(1, 2);
    assertThat(table.whenEarlierStatesAreObsolete()).isNotDone();
    assertThat(table.whenEarlierStatesAreObsolete()).isDone();
    assertThat(table.whenEarlierStatesAreObsolete()).isDone();

    synced.mark(KIND, table.appliedIndex(), NOTE);
    put(1, 3);

    assertThat(table.whenEarlierStatesAreObsolete()).isNotDone();
  }

  @Test
  void leadersSnapshotDuringTheStartLeavesTheViewAlone() throws IOException {
    long index = put(1, 1);
    synced.mark(KIND, index, NOTE);
    put(1, 2);
    byte[] leaders = snapshot();
    log.tailMap(index, false).clear();

    beginStart();
    CompletableFuture<Optional<Recovered>> early = synced.whenRecovered(KIND);
    replay();
    table.readSnapshot(new ByteArrayInputStream(leaders));
    assertThat(early).isNotDone();
    synced.afterReplay();

    assertThat(early.join().orElseThrow().records().records(TABLE)).containsExactly(record(1, 1));
  }

  @Test
  void anotherOrAShorterLogGivesNoView() {
    long index = put(1, 1);
    synced.mark(KIND, index, NOTE);
    String original = identity;
    identity = "fedcba9876543210";
    assertThat(restart()).isEmpty();

    identity = original;
    log.remove(index);
    assertThat(restart()).isEmpty();

    assertThat(put(1, 2)).isEqualTo(index);
    assertThat(restart()).isEmpty();
  }

  @Test
  void damagedFileGivesNoViewAndIsReplaced() throws IOException {
    synced.mark(KIND, put(1, 1), NOTE);
    Path file = directory.resolve("synced-haproxy");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    byte[] flipped = Files.readAllBytes(file);
    flipped[25] ^= 1;
    for (byte[] content : List.of(flipped, new byte[0], new byte[4096])) {
      Files.write(file, content);
      assertThat(restart()).isEmpty();
      synced.mark(KIND, table.appliedIndex(), NOTE);
      assertThat(restart()).isPresent();
    }
  }

  @Test
  void unwritableFileOnlyCostsTheView() throws IOException {
    Files.createDirectory(directory.resolve("synced-haproxy"));
    synced.mark(KIND, put(1, 1), NOTE);

    assertThat(restart()).isEmpty();
  }

  @Test
  void hangingDiskKeepsOnlyTheNewestMark() {
    List<Runnable> queued = new ArrayList<>();
    synced =
        new SyncedReplicas(
            directory, table, () -> Optional.of(identity), this::replayStoredLog, queued::add);
    synced.afterReplay();
    synced.mark(KIND, put(1, 1), NOTE);
    synced.mark(KIND, put(1, 2), NOTE);

    assertThat(queued).hasSize(1);
    queued.get(0).run();
    assertThat(restart().orElseThrow().records().records(TABLE)).containsExactly(record(1, 2));
  }
}
