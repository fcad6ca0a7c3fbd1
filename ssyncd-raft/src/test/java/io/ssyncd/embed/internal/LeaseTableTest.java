package io.ssyncd.embed.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.embed.internal.LeaseCommand.Acquire;
import io.ssyncd.embed.internal.LeaseCommand.Expire;
import io.ssyncd.embed.internal.LeaseCommand.Release;
import io.ssyncd.embed.internal.MapCommand.Result;
import io.ssyncd.embed.internal.TransactionCommand.Fence;
import io.ssyncd.embed.internal.TransactionCommand.KeyState;
import io.ssyncd.log.Outcome;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Drives the state machine with batches of format 2. */
class LeaseTableTest {
  private static final Bytes A = Bytes.utf8("a");
  private static final Bytes B = Bytes.utf8("b");
  private static final Bytes C = Bytes.utf8("c");
  private static final Bytes MAP = Bytes.utf8("m");

  private final MapService service = new MapService(state -> {});
  private History history = new History(Bytes.utf8("h"), 0);
  private MapLimits limits = new MapLimits(2, 4096);
  private long nowMs = 1;
  private long sequence;

  private byte[] batch(long writer, Command... commands) {
    return new MapBatch(writer, ++sequence, nowMs, false, limits, history, List.of(commands))
        .encode()
        .toArray();
  }

  private Result apply(long writer, Command command) {
    byte[] entry = batch(writer, command);
    assertThat(service.apply(sequence, entry)).isEqualTo(Outcome.APPLIED);
    return Result.BY_CODE.get(service.state().receipt(writer).results().at(0));
  }

  private long acquire(long writer, Bytes name, long ttlMs) {
    assertThat(apply(writer, new Acquire(name, 1, ttlMs, 2))).isEqualTo(Result.DONE);
    return leases().get(name).token();
  }

  private LeaseTable leases() {
    return service.state().leases();
  }

  private byte[] reloadSnapshot() throws IOException {
    long digest = service.stateDigest();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    service.writeSnapshot(bytes);
    service.readSnapshot(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(service.stateDigest()).isEqualTo(digest);
    return bytes.toByteArray();
  }

  private static KeyState key(Bytes key, String value) {
    return new KeyState(MAP, key, value == null ? null : Bytes.utf8(value));
  }

  private static TransactionCommand writes(KeyState... writes) {
    return new TransactionCommand(List.of(), List.of(), List.of(writes));
  }

  @Test
  void onlyTheGrantedRequestReleasesALeaseAndTokensSurviveASnapshot() throws IOException {
    long first = acquire(1, A, 1000);
    assertThat(apply(2, new Release(A, 1))).isEqualTo(Result.CONDITION_FAILED);
    assertThat(apply(1, new Release(A, 2))).isEqualTo(Result.CONDITION_FAILED);
    assertThat(apply(1, new Acquire(A, 2, 1000, 2))).isEqualTo(Result.CONDITION_FAILED);
    assertThat(apply(1, new Release(A, 1))).isEqualTo(Result.DONE);
    reloadSnapshot();
    nowMs = 0;

    assertThat(leases().holders()).isEmpty();
    assertThat(acquire(2, A, 1000)).isEqualTo(first + 1);
    acquire(2, B, 1000);
    assertThat(apply(2, new Acquire(C, 1, 1000, 2))).isEqualTo(Result.TOO_MANY_LEASES);
  }

  @Test
  void anyLaterBatchOfTheHolderVoidsAnExpiry() throws IOException {
    acquire(1, A, 1000);
    acquire(1, B, 5000);
    long observed = sequence;
    service.apply(
        9,
        new MapBatch(1, ++sequence, nowMs, false, limits, History.NONE, List.of(MapCommand.BARRIER))
            .encode()
            .toArray());
    long renewed = sequence;
    reloadSnapshot();

    assertThat(apply(2, new Expire(1, observed, 9000))).isEqualTo(Result.CONDITION_FAILED);
    apply(2, new Expire(1, renewed, 999));
    assertThat(leases().size()).isEqualTo(2);
    apply(2, new Expire(1, renewed, 1000));
    assertThat(leases().get(A)).isNull();
    assertThat(leases().holders()).containsExactly(new LeaseTable.Holder(1, renewed, 5000, 999));
  }

  @Test
  void checkpointSurvivesASnapshotButNotARenewalAndStaysOutOfTheDigest() throws IOException {
    acquire(1, A, 1000);
    long granted = sequence;
    long digest = service.stateDigest();
    apply(2, new Expire(1, granted, 600));
    apply(3, new Expire(1, granted, 500));
    reloadSnapshot();
    assertThat(leases().holders()).containsExactly(new LeaseTable.Holder(1, granted, 1000, 600));
    assertThat(service.stateDigest()).isEqualTo(digest);

    apply(1, MapCommand.BARRIER);
    long renewed = sequence;
    apply(2, new Expire(1, granted, 900));
    assertThat(leases().holders()).containsExactly(new LeaseTable.Holder(1, renewed, 1000, 0));
  }

  @Test
  void onlyAHistoryWithATimeRaisesTheTokensToTheClock() {
    History plain = history;
    assertThat(acquire(1, A, 1000)).isEqualTo(1001);
    nowMs = 5;
    assertThat(acquire(1, B, 1000)).isEqualTo(1002);
    long[][] timesAndTokens = {{5, 5001}, {5, 5002}, {2, 5003}, {6, 6001}};
    for (long[] each : timesAndTokens) {
      apply(1, new Release(B, 1));
      nowMs = each[0];
      history = plain.at(nowMs);
      assertThat(acquire(1, B, 1000)).isEqualTo(each[1]);
    }
    assertThat(leases().get(A).token()).isEqualTo(1001);
  }

  @Test
  void listenersOfAnOutvotedMemberSkipTheBacklogAndReceiveOnlyTheRepairedValue() {
    List<Runnable> threads = new ArrayList<>();
    List<ListenerQueue.Change<Bytes>> seen = new ArrayList<>();
    apply(1, writes(key(A, "wrong")));
    service.watch(MAP, new ListenerQueue<>(threads::add, seen::add));
    apply(1, writes(key(B, "wrong")));
    service.setOutvoted(true);
    service.watch(MAP, new ListenerQueue<>(Runnable::run, seen::add));
    apply(1, writes(key(A, "c"), key(B, null)));
    threads.remove(0).run();
    assertThat(seen).isEmpty();

    service.setOutvoted(false);
    threads.remove(0).run();
    assertThat(seen).hasSize(2).containsOnly(new ListenerQueue.Change<>(A, null, C));
  }

  @Test
  void newHistoryContinuesAboveTheOldTokensAndTheClockButOnlyARestoreDropsLeases()
      throws IOException {
    nowMs = 5000;
    long first = acquire(1, A, 1000);
    assertThat(first).isEqualTo(5_000_001);

    history = new History(Bytes.utf8("restored with a slow clock"), 1);
    nowMs = 10;
    assertThat(acquire(2, A, 1000)).isEqualTo(first + 1);
    history = new History(Bytes.utf8("restored later"), 2);
    nowMs = 6000;
    assertThat(acquire(3, A, 1000)).isEqualTo(6_000_001);

    reloadSnapshot();
    history = new History(Bytes.utf8("continued by a survivor"), 2);
    nowMs = 7000;
    assertThat(apply(2, new Acquire(A, 2, 1000, 2))).isEqualTo(Result.CONDITION_FAILED);
    assertThat(acquire(2, B, 1000)).isEqualTo(7_000_001);
  }

  @Test
  void fenceRejectsAnExpiredOrSupersededToken() {
    TransactionCommand fenced =
        new TransactionCommand(
            List.of(new Fence(A, acquire(1, A, 1000))), List.of(), List.of(key(A, "1")));
    assertThat(apply(1, fenced)).isEqualTo(Result.DONE);
    apply(2, new Expire(1, sequence, 1000));
    assertThat(apply(1, fenced)).isEqualTo(Result.CONDITION_FAILED);
    acquire(1, A, 1000);
    assertThat(apply(1, fenced)).isEqualTo(Result.CONDITION_FAILED);
  }

  @Test
  void limitsApplyToTheNetEffectOfATransaction() {
    assertThat(apply(1, writes(key(A, "1"), key(B, "1"), key(C, "1"))))
        .isEqualTo(Result.TOO_MANY_ENTRIES);
    assertThat(apply(1, writes(key(A, "1"), key(B, "x".repeat(4000)))))
        .isEqualTo(Result.TOO_MANY_BYTES);
    assertThat(service.state().bytes()).isZero();

    assertThat(apply(1, writes(key(A, "1"), key(B, "x".repeat(3000))))).isEqualTo(Result.DONE);
    assertThat(apply(1, writes(key(C, "x".repeat(3000)), key(B, null)))).isEqualTo(Result.DONE);
    limits = new MapLimits(1, 1);
    assertThat(apply(1, writes(key(A, "2"), key(B, null)))).isEqualTo(Result.DONE);
    assertThat(service.state().entries(MAP)).containsOnlyKeys(A, C);
  }

  @Test
  void conditionsTreatAnExpiredEntryAsAbsent() {
    apply(1, new MapCommand(MapCommand.Type.PUT, MAP, A, Bytes.EMPTY, Bytes.EMPTY, 10));
    TransactionCommand ifAbsent =
        new TransactionCommand(List.of(), List.of(key(A, null)), List.of(key(A, "new")));
    assertThat(apply(1, ifAbsent)).isEqualTo(Result.CONDITION_FAILED);
    nowMs += 10;
    assertThat(apply(1, ifAbsent)).isEqualTo(Result.DONE);
  }

  @Test
  void listenersAreNotifiedAfterTheLastWrite() {
    List<Integer> sizes = new ArrayList<>();
    service
        .listenersOf(MAP)
        .add(
            new ListenerQueue<>(
                Runnable::run, change -> sizes.add(service.state().entries(MAP).size())));
    apply(1, writes(key(A, "1"), key(B, "1")));
    assertThat(sizes).containsExactly(2, 2);
  }

  @Test
  void copyUndoesTheChangesThatOverlapWithIt() {
    ReadIsolation isolation = new ReadIsolation();
    StoredEntry changed = new StoredEntry(MAP, A, A, StoredEntry.NEVER);
    StoredEntry removed = new StoredEntry(MAP, B, B, StoredEntry.NEVER);
    List<StoredEntry> copy =
        isolation.copy(
            MAP,
            () -> {
              isolation.applyAtomically(
                  () -> {
                    isolation.beforeChange(MAP, A, changed);
                    isolation.beforeChange(MAP, B, removed);
                    isolation.beforeChange(MAP, C, null);
                  });
              return List.of(
                  new StoredEntry(MAP, A, C, StoredEntry.NEVER),
                  new StoredEntry(MAP, C, C, StoredEntry.NEVER));
            });
    assertThat(copy).containsExactlyInAnyOrder(changed, removed);
  }

  @Test
  void keepsStoredFormat2() throws IOException {
    byte[] entry =
        batch(
            7,
            new Acquire(A, 3, 4, 5),
            new TransactionCommand(
                List.of(new Fence(A, 1001)), List.of(key(B, null)), List.of(key(B, "v"))),
            new Release(B, 6),
            new Expire(8, 9, 10));
    assertThat(service.apply(1, entry)).isEqualTo(Outcome.APPLIED);
    assertThat(service.apply(2, entry)).isEqualTo(Outcome.DUPLICATE);
    String writerAndSequence = "00000000000000070000000000000001";

    assertThat(Bytes.of(entry).hex())
        .isEqualTo(
            String.join(
                "",
                "02" + writerAndSequence + "000000000000000100000000020000000000001000",
                "0001680000000000000000",
                "110001610000000000000003000000000000000400000005",
                "10000100016100000000000003e9",
                "000100016d000162000000000100016d00016201000176",
                "120001620000000000000006",
                "1300000000000000080000000000000009000000000000000a"));
    assertThat(Bytes.of(reloadSnapshot()).hex())
        .isEqualTo(
            String.join(
                "",
                "0200000001" + writerAndSequence + "000400000101",
                "0000000100016d0001620001767fffffffffffffff",
                "000168000000000000000000000000000003e9",
                "00000001" + writerAndSequence + "0000000000000004",
                "0000000100016100000000000003e9",
                "000000000000000700000000000000030000000000000004"));
  }
}
