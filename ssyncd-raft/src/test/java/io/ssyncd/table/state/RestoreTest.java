package io.ssyncd.table.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.Entry.RestoreStep;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * Tests that a restore replaces the replicated state atomically and invalidates the leader's
 * batches in flight.
 */
class RestoreTest {
  private static final long SAVED = 1_000;
  private static final UUID REQUEST = new UUID(7, 7);

  private final SessionTableFixture fixture = SessionTableFixture.withOpenEpoch();

  private static HttpSession session(String key, long atMs) {
    return new HttpSession(
        new HttpKey("f1", 0, 0, Bytes.utf8(key)), 0, Bytes.utf8("10.0.0.1"), atMs);
  }

  private static RecentEntry entry(int last, long... stampsMs) {
    return new RecentEntry(
        new RecentKey("T", Bytes.of((byte) 10, (byte) 0, (byte) 0, (byte) last)), 64, stampsMs);
  }

  private Outcome applyStep(RestoreStep step) {
    return fixture.apply(new Entry.Restore(REQUEST, step));
  }

  private static RestoreStep.Part part(int number, HttpSession... sessions) {
    List<Mutation> puts = new ArrayList<>();
    for (HttpSession each : sessions) {
      puts.add(new Mutation.Put(each));
    }
    return new RestoreStep.Part(number, puts);
  }

  private static RestoreStep.End end(int parts, HttpSession... sessions) {
    SessionTableFixture sum = SessionTableFixture.withOpenEpoch();
    for (HttpSession each : sessions) {
      sum.apply(new Mutation.Put(each));
    }
    return new RestoreStep.End(
        parts, sessions.length, Long.parseUnsignedLong(sum.table.copy().digest(), 16), Set.of());
  }

  private void putSessions(HttpSession... sessions) {
    for (HttpSession each : sessions) {
      fixture.apply(new Mutation.Put(each));
    }
  }

  @Test
  void backupRestoreReplacesRecordsOnlyWhenItsFinalEntryIsApplied() {
    putSessions(session("old", 5));
    HttpSession one = session("one", 10);
    HttpSession two = session("two", 20);
    applyStep(new RestoreStep.Begin(SAVED));
    assertThat(applyStep(part(1, one))).isEqualTo(Outcome.APPLIED);
    assertThat(applyStep(part(2, two))).isEqualTo(Outcome.APPLIED);
    assertThat(fixture.table.records(Scope.farm("f1"))).containsExactly(session("old", 5));
    assertThat(fixture.table.restoring().orElseThrow().records()).isEqualTo(2);
    assertThat(applyStep(end(2, one, two))).isEqualTo(Outcome.APPLIED);
    assertThat(fixture.table.records(Scope.farm("f1"))).containsExactlyInAnyOrder(one, two);
    assertThat(fixture.table.restoring()).isEmpty();
  }

  @Test
  void backupRestoreKeepsRecordsNewerThanTheBackup() {
    putSessions(session("same", SAVED + 1), session("older", SAVED), session("new", SAVED + 2));
    fixture.apply(new Mutation.Put(entry(1, 5, SAVED + 1, 7)), new Mutation.Put(entry(2, 5, 6)));
    HttpSession same = session("same", SAVED - 1);
    HttpSession older = session("older", 3);
    HttpSession gone = session("gone", 4);
    applyStep(new RestoreStep.Begin(SAVED));
    applyStep(part(1, same, older, gone));
    applyStep(end(1, same, older, gone));
    assertThat(fixture.table.records(Scope.farm("f1")))
        .containsExactlyInAnyOrder(
            session("same", SAVED + 1), older, session("new", SAVED + 2), gone);
    assertThat(fixture.table.records(Scope.table("T"))).containsExactly(entry(1, 5, SAVED + 1, 7));
  }

  @Test
  void replacesOnlyTheOverrideKindsThatTheEndStepNames() {
    for (Kind kind : List.of(Kind.HAPROXY_SERVER, Kind.HAPROXY_MAP)) {
      OpaqueKey key = new OpaqueKey(new Scope(kind, "web"), Bytes.utf8("k"));
      fixture.apply(new Mutation.Put(new OpaqueRecord(key, SAVED - 1, Bytes.EMPTY)));
    }
    applyStep(new RestoreStep.Begin(SAVED));
    assertThat(applyStep(new RestoreStep.End(0, 0, 0, Set.of(Kind.HAPROXY_MAP))))
        .isEqualTo(Outcome.APPLIED);
    assertThat(fixture.table.counts()).containsOnlyKeys(new Scope(Kind.HAPROXY_SERVER, "web"));
  }

  @Test
  void rejectsBatchesThatWereInFlightDuringBackupRestore() {
    putSessions(session("a", 1));
    applyStep(new RestoreStep.Begin(SAVED));
    applyStep(end(0));
    assertThat(fixture.table.count(Kind.HTTP)).isZero();
    long epoch = fixture.table.epoch();
    assertThat(fixture.table.ingester()).isNull();
    assertThat(
            fixture.apply(new Entry.Batch("lb1", 1, 2, List.of(new Mutation.Put(session("b", 2))))))
        .isEqualTo(Outcome.STALE_EPOCH);
    assertThat(fixture.table.count(Kind.HTTP)).isZero();
    fixture.apply(new Entry.Open("lb1", new UUID(0, 2)));
    assertThat(fixture.table.epoch()).isGreaterThan(epoch);
    assertThat(
            fixture.apply(
                new Entry.Batch(
                    "lb1", fixture.table.epoch(), 1, List.of(new Mutation.Put(session("b", 2))))))
        .isEqualTo(Outcome.APPLIED);
  }

  @Test
  void detectsDuplicateAndOutOfOrderRestoreSteps() {
    HttpSession one = session("one", 10);
    assertThat(applyStep(part(1, one))).as("without a begin").isEqualTo(Outcome.STALE_EPOCH);
    applyStep(new RestoreStep.Begin(SAVED));
    assertThat(applyStep(new RestoreStep.Begin(SAVED))).isEqualTo(Outcome.DUPLICATE);
    assertThat(applyStep(part(2, one))).isEqualTo(Outcome.GAP);
    assertThat(applyStep(part(1, one))).isEqualTo(Outcome.APPLIED);
    assertThat(applyStep(part(1, one))).isEqualTo(Outcome.DUPLICATE);
    assertThat(applyStep(end(1, one))).isEqualTo(Outcome.APPLIED);
    assertThat(applyStep(end(1, one))).isEqualTo(Outcome.DUPLICATE);
    assertThat(applyStep(new RestoreStep.Begin(SAVED))).isEqualTo(Outcome.DUPLICATE);
    assertThat(fixture.table.restoring()).isEmpty();
  }

  @Test
  void backupRestoreChangesNothingIfFinalCountsOrChecksumDoNotMatch() {
    putSessions(session("old", 5));
    HttpSession one = session("one", 10);
    applyStep(new RestoreStep.Begin(SAVED));
    applyStep(part(1, one));
    assertThat(applyStep(end(2, one))).isEqualTo(Outcome.GAP);
    assertThat(applyStep(end(1, one, session("two", 1)))).isEqualTo(Outcome.GAP);
    assertThat(applyStep(end(1, session("one", 11)))).isEqualTo(Outcome.GAP);
    assertThat(fixture.table.records(Scope.farm("f1"))).containsExactly(session("old", 5));
    assertThat(fixture.table.ingester()).isEqualTo("lb1");
    assertThat(applyStep(end(1, one))).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void discardsAbandonedOrSupersededRestore() {
    applyStep(new RestoreStep.Begin(SAVED));
    applyStep(part(1, session("one", 1)));
    UUID other = new UUID(8, 8);
    fixture.apply(new Entry.Restore(other, new RestoreStep.Begin(SAVED)));
    assertThat(fixture.table.restoring().orElseThrow().records()).isZero();
    assertThat(applyStep(part(2, session("two", 1)))).isEqualTo(Outcome.STALE_EPOCH);
    assertThat(applyStep(new RestoreStep.Abandon())).isEqualTo(Outcome.STALE_EPOCH);
    assertThat(fixture.table.restoring()).isPresent();
    fixture.apply(new Entry.Restore(other, new RestoreStep.Abandon()));
    assertThat(fixture.table.restoring()).isEmpty();
    assertThat(fixture.table.ingester()).isEqualTo("lb1");
  }

  @Test
  void unfinishedRestoreIsPartOfReplicatedState() throws Exception {
    String before = fixture.table.digest();
    applyStep(new RestoreStep.Begin(SAVED));
    String begun = fixture.table.digest();
    HttpSession one = session("one", 10);
    applyStep(part(1, one));
    assertThat(List.of(before, begun, fixture.table.digest())).doesNotHaveDuplicates();
    fixture.table = SessionTableFixture.fromSnapshot(fixture.snapshot());
    assertThat(applyStep(part(1, one))).isEqualTo(Outcome.DUPLICATE);
    assertThat(applyStep(end(1, one))).isEqualTo(Outcome.APPLIED);
    assertThat(fixture.table.records(Scope.farm("f1"))).containsExactly(one);
  }
}
