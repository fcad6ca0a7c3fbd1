package io.ssyncd.node.ingest;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.SessionTable;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Drives the leader's queue, limits and state machine as the batcher does. */
class StickTableBoundsTest {
  private static final Scope SHOP = new Scope(Kind.HAPROXY, "shop");
  private static final Scope BANS = new Scope(Kind.HAPROXY, "bans");

  private final SessionTable table = new SessionTable();
  private final Map<Scope, TableCapacity> capacities = new HashMap<>();
  private final RecordLimiter limits =
      new RecordLimiter(
          NodeConfig.Limits.of(Map.of()),
          Long.MAX_VALUE,
          table,
          scope -> capacities.getOrDefault(scope, TableCapacity.UNKNOWN));
  private final FeedIntake intake =
      new FeedIntake(
          "haproxy",
          table,
          20_000,
          new IngestQueueCounters(MemberRuntime.system()),
          () -> {},
          () -> {});
  private boolean upgraded = true;
  private long nowMs = 1000;

  @BeforeEach
  void open() {
    table.apply(1, EntryCodec.encode(new Entry.Open("lb1", UUID.randomUUID())));
  }

  private void setSize(Scope scope, int size) {
    capacities.put(
        scope, new TableCapacity(size, /* mayBeLarger= */ false, /* keepsOldest= */ false));
  }

  private void setMaxEntries(int max) {
    limits.reconfigure(NodeConfig.Limits.of(Map.of(Kind.HAPROXY, max)));
  }

  private static OpaqueKey key(Scope scope, int client) {
    return new OpaqueKey(scope, Bytes.utf8("client" + client));
  }

  private static List<SessionKey> keys(Scope scope, int from, int toExclusive) {
    return IntStream.range(from, toExclusive).<SessionKey>mapToObj(i -> key(scope, i)).toList();
  }

  private boolean use(Scope scope, int client) {
    return useAt(key(scope, client), ++nowMs);
  }

  private boolean useAt(OpaqueKey key, long usedMs) {
    return intake.offer(new Mutation.Put(new OpaqueRecord(key, usedMs, Bytes.of(new byte[2]))));
  }

  private void useAndCommit(Scope scope, int from, int toExclusive) {
    IntStream.range(from, toExclusive).forEach(client -> use(scope, client));
    commitAll();
  }

  private void commitBatch() {
    BatchBuilder batch = new BatchBuilder();
    limits.startBatch(batch, upgraded);
    boolean unused = intake.drainInto(batch, limits);
    byte[] entry = batch.encode("lb1", 1, table.sequence() + 1);
    assertThat(table.apply(table.appliedIndex() + 1, entry)).isEqualTo(Outcome.APPLIED);
    intake.onBatchCommitted();
  }

  private void commitAll() {
    while (!intake.isEmpty() || (upgraded && limits.hasExcess())) {
      commitBatch();
    }
  }

  private Set<SessionKey> held(Scope scope) {
    return Set.copyOf(table.records(scope).stream().map(SessionRecord::key).toList());
  }

  @Test
  void aTableHoldsWhatAnLruCacheOfItsSizeHolds() {
    long seed = Long.getLong("ssyncd.seed", 1);
    Random random = new Random(seed);
    for (int size : new int[] {1, 7, 300, 3000}) {
      Scope scope = new Scope(Kind.HAPROXY, "size" + size);
      setSize(scope, size);
      Set<SessionKey> oracle = new LinkedHashSet<>();
      for (int round = 0; round < 30; round++) {
        // The queue merges two uses of a key, so each batch has distinct ones.
        for (int client :
            random
                .ints(0, 3 * size)
                .distinct()
                .limit(random.nextInt(Math.min(1000, 2 * size)))
                .toArray()) {
          use(scope, client);
          oracle.remove(key(scope, client));
          oracle.add(key(scope, client));
          if (oracle.size() > size) {
            oracle.remove(oracle.iterator().next());
          }
        }
        commitBatch();
        assertThat(held(scope)).as("seed %d, size %d", seed, size).isEqualTo(oracle);
      }
    }
  }

  @Test
  void aRecordThatIsOlderThanTheWholeFullTableDisplacesNothing() {
    setSize(SHOP, 10);
    useAndCommit(SHOP, 0, 10);
    useAt(key(SHOP, 99), 1);
    commitAll();
    assertThat(held(SHOP)).hasSameElementsAs(keys(SHOP, 0, 10));
    assertThat(intake.wasRecordLimitHitSinceLastCheck()).isFalse();
  }

  @Test
  void aNopurgeTableKeepsItsOldestRecordsAndStillUpdatesThem() {
    capacities.put(SHOP, new TableCapacity(10, /* mayBeLarger= */ false, /* keepsOldest= */ true));
    useAndCommit(SHOP, 0, 30);
    useAndCommit(SHOP, 3, 4);
    assertThat(held(SHOP)).hasSameElementsAs(keys(SHOP, 0, 10));
    assertThat(table.get(key(SHOP, 3)).usedMs()).isEqualTo(nowMs);
  }

  @Test
  void atTheCommonLimitTheLargestTableMakesRoom() {
    setMaxEntries(100);
    useAndCommit(SHOP, 0, 500);
    useAndCommit(BANS, 0, 30);
    useAndCommit(SHOP, 500, 1000);
    assertThat(held(BANS)).hasSameElementsAs(keys(BANS, 0, 30));
    assertThat(held(SHOP)).hasSameElementsAs(keys(SHOP, 930, 1000));

    useAndCommit(BANS, 30, 500);
    assertThat(held(BANS)).hasSize(50);
    assertThat(held(SHOP)).hasSize(50);
  }

  @Test
  void aTableShrinksOnlyOnceEveryBalancersSizeIsKnown() {
    useAndCommit(SHOP, 0, 5000);
    capacities.put(SHOP, new TableCapacity(10, /* mayBeLarger= */ true, /* keepsOldest= */ false));
    useAndCommit(SHOP, 5000, 6000);
    assertThat(held(SHOP)).hasSameElementsAs(keys(SHOP, 1000, 6000));

    setSize(SHOP, 10);
    use(BANS, 1);
    commitBatch();
    assertThat(held(BANS)).as("the excess leaves room in the batch").hasSize(1);
    commitAll();
    assertThat(held(SHOP)).hasSameElementsAs(keys(SHOP, 5990, 6000));
  }

  @Test
  void nothingIsEvictedWhileAMemberLacksTheRule() {
    upgraded = false;
    setSize(SHOP, 10);
    setMaxEntries(50);
    useAndCommit(SHOP, 0, 100);
    intake.offer(new Mutation.Delete(key(SHOP, 0), /* evicted= */ true));
    commitAll();
    assertThat(held(SHOP)).hasSameElementsAs(keys(SHOP, 1, 50));
    assertThat(table.forms()).doesNotContain(EntryCodec.EVICTIONS);
  }

  @Test
  void aFloodNeitherDelaysNorDisplacesOtherTablesAndEstablishedClients() {
    useAndCommit(SHOP, 0, 1);
    int client = 1;
    while (use(SHOP, client)) {
      client++;
    }
    assertThat(use(BANS, 0)).isTrue();
    assertThat(use(SHOP, 0)).isTrue();
    commitBatch();
    assertThat(held(BANS)).hasSize(1);
    assertThat(table.get(key(SHOP, 0)).usedMs()).isEqualTo(nowMs);
  }

  @Test
  void anEvictionIsNoDeletionAndItsTimeSurvivesASnapshot() throws IOException {
    setSize(SHOP, 10);
    useAndCommit(SHOP, 0, 10);
    long secondUseMs = table.get(key(SHOP, 1)).usedMs();
    assertThat(table.evictedUpToMs(SHOP)).isEmpty();
    useAndCommit(SHOP, 10, 12);
    assertThat(table.droppedAtMs(key(SHOP, 0))).isEmpty();

    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    table.writeSnapshot(snapshot);
    SessionTable restored = new SessionTable();
    restored.readSnapshot(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(restored.evictedUpToMs(SHOP)).hasValue(secondUseMs);
    assertThat(restored.digest()).isEqualTo(table.digest());
  }
}
