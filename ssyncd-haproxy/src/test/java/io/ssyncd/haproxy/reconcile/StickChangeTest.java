package io.ssyncd.haproxy.reconcile;

import static io.ssyncd.haproxy.peers.TestEntries.EXPIRE_MS;
import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Passes encoded changes through the leader's decision. */
class StickChangeTest {
  private static final TableLayout LAYOUT =
      TestEntries.layout(DataType.SERVER_ID, DataType.GPT0, DataType.GPC0, DataType.SERVER_KEY);

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private final long startMs = System.currentTimeMillis() - 30_000;

  private StickEntry at(long offsetMs, String server, long tag, long counter) {
    return TestEntries.entry(LAYOUT, startMs + offsetMs, server, 0, tag, counter);
  }

  private String decide(OpaqueRecord proposal) {
    Mutation decision =
        StickChange.decide(
            proposal, (OpaqueRecord) cluster.table().get(KEY), cluster.table(), LAYOUT);
    if (decision != null) {
      cluster.offer(decision);
    }
    StickEntry held = StickEntryCodec.decode(cluster.table().get(KEY), null);
    return held == null ? "none" : held.describeData() + " at " + (held.usedMs() - startMs);
  }

  private String propose(StickEntry entry, StickEntry base) {
    return decide(change(entry, base).encode());
  }

  /** Gives the entry's decisions their versions, as a balancer does. */
  private static StickChange change(StickEntry entry, StickEntry base) {
    Observation.Changed seen =
        new Observation.Changed(
            entry, base == null ? Base.ABSENT : Base.kept(base, true), entry.usedMs(), true);
    return new StickChange(ValueMerge.mergeLocal(seen, base), base, false, StickChange.NEVER_VOID);
  }

  private StickEntry held() {
    return StickEntryCodec.decode(cluster.table().get(KEY), null);
  }

  @Test
  void anAssertiveChangeMovesTheClientOnlyWithTheLaterUse() {
    propose(at(500, "a", 0, 0), null);
    assertThat(decide(assertive(at(499, "b", 0, 0)))).startsWith("server=a");
    assertThat(decide(assertive(at(501, "b", 0, 0)))).startsWith("server=b");
  }

  private static OpaqueRecord assertive(StickEntry entry) {
    return new StickChange(entry, null, true, StickChange.NEVER_VOID).encode();
  }

  @Test
  void aRetriedBanDoesNotUndoALaterUnban() {
    propose(at(0, "a", 0, 0), null);
    OpaqueRecord ban = change(at(1, "a", 1, 0), held()).encode();
    decide(ban);
    propose(at(2, "a", 0, 0), held());
    assertThat(decide(ban)).isEqualTo("server=a gpt0=0 gpc0=0 at 2");
  }

  @Test
  void aDeletionEndsAUseButNoDecision() {
    propose(at(0, "a", 1, 0), null);
    StickEntry base = held();
    cluster.applyAt(startMs + 5, new Mutation.Delete(KEY));
    assertThat(decide(new StickChange(base.withUsedMs(startMs + 9), base, false, startMs).encode()))
        .isEqualTo("none");
    assertThat(propose(at(9, "a", 2, 0), base)).startsWith("server=a gpt0=2");
  }

  @Test
  void anEvictionIsMarkedAsSuch() {
    propose(at(0, "a", 0, 0), null);
    OpaqueRecord record = (OpaqueRecord) cluster.table().get(KEY);
    assertThat(
            StickChange.decide(
                StickChange.encodeRemoval(KEY, startMs, true), record, cluster.table(), LAYOUT))
        .isEqualTo(new Mutation.Delete(KEY, /* evicted= */ true));
  }

  @Test
  void everyPartSurvivesTheEncoding() {
    propose(at(0, "a", 1, 4), null);
    StickChange made = change(at(7, "b", 0, 0), held());
    OpaqueRecord sent = new StickChange(made.entry(), made.base(), true, startMs).encode();

    StickChange read = StickChange.decode(sent, null);

    assertThat(StickEntryCodec.encode(read.entry()))
        .isEqualTo(StickEntryCodec.encode(made.entry()));
    assertThat(StickEntryCodec.encode(read.base())).isEqualTo(StickEntryCodec.encode(held()));
    assertThat(read.assertive()).isTrue();
    assertThat(read.voidFromMs()).isEqualTo(startMs);
  }

  @Test
  void theFirstCommittedAssignmentWinsWhateverTheClocksSay() {
    propose(at(500, "a", 0, 0), null);
    assertThat(propose(at(100, "b", 0, 0), null)).isEqualTo("server=a gpt0=0 gpc0=0 at 500");
    assertThat(propose(at(900, "c", 0, 0), null)).isEqualTo("server=a gpt0=0 gpc0=0 at 900");
  }

  @Test
  void onlyTheFirstMoveFromTheHeldServerSucceeds() {
    StickEntry first = at(0, "a", 0, 0);
    propose(first, null);
    assertThat(propose(at(1, "b", 0, 0), first)).startsWith("server=b");
    assertThat(propose(at(2, "c", 0, 0), first)).startsWith("server=b");
    assertThat(propose(at(3, "a", 0, 0), first)).isEqualTo("server=b gpt0=0 gpc0=0 at 3");
  }

  @Test
  void neitherARefreshNorANewEntryLiftsABan() {
    StickEntry first = at(0, "a", 0, 0);
    propose(first, null);
    propose(at(1, "a", 1, 1), first);
    StickEntry banned = held();
    assertThat(propose(at(2, "a", 0, 0), first)).isEqualTo("server=a gpt0=1 gpc0=1 at 2");
    assertThat(propose(at(3, "b", 0, 0), null)).isEqualTo("server=a gpt0=1 gpc0=1 at 3");
    assertThat(propose(at(4, "a", 0, 0), banned)).isEqualTo("server=a gpt0=0 gpc0=0 at 4");
    assertThat(propose(at(5, "a", 1, 1), banned)).isEqualTo("server=a gpt0=0 gpc0=0 at 5");
  }

  @Test
  void aRemovalYieldsToALaterUse() {
    StickEntry first = at(0, "a", 0, 0);
    propose(first, null);
    propose(at(7, "a", 0, 0), first);
    assertThat(decide(StickChange.encodeRemoval(KEY, first.usedMs(), false)))
        .startsWith("server=a");
    assertThat(decide(StickChange.encodeRemoval(KEY, startMs + 7, false))).isEqualTo("none");
    assertThat(propose(at(9, "a", 0, 0), first)).startsWith("server=a");
  }

  @Test
  void anExpiredRecordDoesNotBindANewClient() {
    propose(at(0, "a", 1, 1), null);
    assertThat(propose(at(EXPIRE_MS, "b", 0, 0), null)).startsWith("server=b gpt0=0 gpc0=0");
  }

  @Test
  void aBalancerWhoseTableLacksAFieldLeavesItAlone() {
    propose(at(0, "a", 1, 1), null);
    TableLayout plain = TestEntries.layout(DataType.SERVER_ID, DataType.SERVER_KEY);
    assertThat(
            propose(
                TestEntries.entry(plain, startMs + 1, "b", 0),
                TestEntries.entry(plain, startMs, "a", 0)))
        .isEqualTo("server=b gpt0=1 gpc0=1 at 1");
  }

  @Test
  void concurrentChangesKeepABanInEveryOrderAndMayBeRepeated() {
    long seed = Long.getLong("ssyncd.seed", 54);
    System.out.println("StickChangeTest seed " + seed);
    Random random = new Random(seed);
    StickEntry base = at(0, "a", 0, 3);
    for (int round = 0; round < 1000; round++) {
      List<StickChange> changes = new ArrayList<>(List.of(change(at(1, "a", 1, 3), base)));
      for (int i = 0; i < 5; i++) {
        StickEntry entry =
            at(random.nextInt(99), "abc".substring(i % 3, i % 3 + 1), 0, 3 + random.nextInt(9));
        changes.add(change(entry, random.nextBoolean() ? base : null));
      }
      Collections.shuffle(changes, random);
      StickEntry held = base;
      for (StickChange change : changes) {
        held = change.applyTo(held);
      }
      StickEntry result = held;
      assertThat(result.values[1]).isEqualTo(1);
      assertThat(result.values[2])
          .isEqualTo(
              changes.stream().mapToLong(each -> each.entry().values[2]).max().orElseThrow());
      assertThat(changes).allMatch(change -> change.applyTo(result).hasSameDataAs(result));
    }
  }
}
