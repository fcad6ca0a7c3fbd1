package io.ssyncd.table.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ClearOrPurgeWatermarkTest {
  private static final Random REQUEST_IDS = new Random(1);
  private static final long AT_MS = 1_700_000_000_000L;
  private static final long YEAR_MS = 365 * 86_400_000L;
  private static final Scope SHOP = Scope.farm("shop");

  private final SessionTable table = new SessionTable();
  private long index;

  private void apply(Entry entry) {
    assertThat(table.apply(++index, EntryCodec.encode(entry))).isEqualTo(Outcome.APPLIED);
  }

  private void watermark(Kind kind, @Nullable Scope scope, long atMs) {
    UUID request =
        new ClearOrPurgeWatermark(ClearOrPurgeWatermark.ClearOrPurgeTarget.of(kind, scope), atMs)
            .encodeAsNewRequestId(REQUEST_IDS);
    apply(new Entry.Command(request, ClearOrPurgeWatermark.NO_OP));
  }

  private static HttpSession session(String farm, long usedMs) {
    return new HttpSession(
        new HttpKey(farm, 0, 0, Bytes.utf8("alice")), 1, Bytes.utf8("127.0.0.1"), usedMs);
  }

  private SessionTable fromSnapshot() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    table.writeSnapshot(bytes);
    SessionTable read = new SessionTable();
    read.readSnapshot(new ByteArrayInputStream(bytes.toByteArray()));
    return read;
  }

  @Test
  void timeOfLastPurgeSurvivesSnapshotRoundTrip() throws IOException {
    watermark(Kind.HTTP, SHOP, AT_MS);

    SessionTable restarted = fromSnapshot();
    assertThat(restarted.isStaleCopyOfDeletedRecord(session("shop", AT_MS))).isTrue();
    assertThat(restarted.isStaleCopyOfDeletedRecord(session("shop", AT_MS + 1))).isFalse();
    assertThat(restarted.isStaleCopyOfDeletedRecord(session("blog", AT_MS))).isFalse();
    assertThat(restarted.forms()).as("formats that older releases cannot read").isEmpty();
  }

  @Test
  void sessionStillInReplicatedStateDoesNotCountAsPurged() {
    apply(new Entry.Open("lb1", UUID.randomUUID()));
    apply(new Entry.Batch("lb1", index, 1, List.of(new Mutation.Put(session("shop", AT_MS - 9)))));
    watermark(Kind.HTTP, SHOP, AT_MS);

    assertThat(table.isStaleCopyOfDeletedRecord(session("shop", AT_MS - 1))).isFalse();
  }

  @Test
  void tracksTimeOfLatestClearCommandPerFarm() {
    watermark(Kind.HTTP, SHOP, AT_MS + 2);
    watermark(Kind.HTTP, SHOP, AT_MS);
    watermark(Kind.HTTP, null, AT_MS + 1);

    assertThat(table.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS + 2);
    assertThat(table.clearedOrPurgedAtMs(Scope.farm("blog"))).hasValue(AT_MS + 1);
    assertThat(table.clearedOrPurgedAtMs(Scope.table("shop"))).isEmpty();
  }

  @Test
  void ignoresTimeInTheFutureWithoutHidingTheTimeOfAFarm() {
    long nowMs = System.currentTimeMillis();
    watermark(Kind.HTTP, SHOP, AT_MS);
    watermark(Kind.HTTP, null, nowMs + YEAR_MS);

    assertThat(table.isStaleCopyOfDeletedRecord(session("shop", nowMs))).isFalse();
    assertThat(table.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
  }

  @Test
  void nextCommandReplacesTimeInTheFutureAlsoOnAMemberThatAppliesItLate() throws IOException {
    storeTimes();
    watermark(Kind.HTTP, SHOP, AT_MS + YEAR_MS);
    SessionTable restarted = fromSnapshot();
    UUID request =
        new ClearOrPurgeWatermark(
                ClearOrPurgeWatermark.ClearOrPurgeTarget.of(Kind.HTTP, SHOP), AT_MS)
            .encodeAsNewRequestId(REQUEST_IDS);
    byte[] entry = EntryCodec.encode(new Entry.Command(request, ClearOrPurgeWatermark.NO_OP));

    table.apply(++index, AT_MS, entry);
    restarted.apply(index, AT_MS, entry);

    assertThat(table.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
    assertThat(restarted.digest()).isEqualTo(table.digest());
  }

  @Test
  void membersAgreeOnTheTimesFromTheEntryThatStoresThem() throws IOException {
    Scope blog = Scope.farm("blog");
    watermark(Kind.HTTP, blog, AT_MS);
    applyRequests(AppliedRequests.MAX_REQUESTS);
    watermark(Kind.HTTP, SHOP, AT_MS);
    SessionTable restarted = fromSnapshot();
    assertThat(restarted.clearedOrPurgedAtMs(blog)).as("absent from the old form").isEmpty();
    assertThat(restarted.digest()).isEqualTo(table.digest());

    restarted.apply(index + 1, storeTimes());

    assertThat(restarted.digest()).isEqualTo(table.digest());
    assertThat(restarted.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
  }

  @Test
  void storedTimeOutlivesItsRequestInSnapshotsAndBackups() throws IOException {
    watermark(Kind.HTTP, SHOP, AT_MS);
    storeTimes();
    applyRequests(10_000);

    assertThat(fromSnapshot().clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    table.captureBackup().writeTo(backup, "cluster", "lb1", AT_MS, SavedTable.Clock.WALL);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    StateBackup.convertToSnapshot(
        new SavedTableReader(new ByteArrayInputStream(backup.toByteArray())), snapshot);
    SessionTable restored = new SessionTable();
    restored.readSnapshot(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(restored.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
  }

  @Test
  void oldestTimeAppliesToItsWholeKindAtTheLimit() throws IOException {
    storeTimes();
    watermark(Kind.HTTP, SHOP, AT_MS);
    for (int i = 1; i <= ClearOrPurgeTimes.MAX_TIMES; i++) {
      watermark(Kind.RECENT, Scope.table("T" + i), AT_MS + i);
    }

    assertThat(table.clearOrPurgeTimeCount()).isEqualTo(ClearOrPurgeTimes.MAX_TIMES);
    assertThat(table.clearOrPurgeTimeOverflows()).isPositive();
    SessionTable restarted = fromSnapshot();
    assertThat(restarted.digest()).isEqualTo(table.digest());
    assertThat(restarted.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
    assertThat(restarted.clearedOrPurgedAtMs(Scope.farm("blog"))).hasValue(AT_MS);
    for (int i = 1; i <= ClearOrPurgeTimes.MAX_TIMES; i++) {
      assertThat(restarted.clearedOrPurgedAtMs(Scope.table("T" + i)).orElseThrow())
          .isGreaterThanOrEqualTo(AT_MS + i);
    }
  }

  /** Applies and returns an entry such as a fully upgraded cluster proposes. */
  private byte[] storeTimes() {
    Entry command = new Entry.Command(UUID.randomUUID(), new Entry.Operation.Clear(Kind.NFT, null));
    byte[] entry = EntryCodec.withForm(EntryCodec.encode(command), EntryCodec.CLEAR_OR_PURGE_TIMES);
    assertThat(table.apply(++index, entry)).isEqualTo(Outcome.APPLIED);
    return entry;
  }

  private void applyRequests(int count) {
    for (int i = 0; i < count; i++) {
      apply(new Entry.Open("lb1", UUID.randomUUID()));
    }
  }
}
