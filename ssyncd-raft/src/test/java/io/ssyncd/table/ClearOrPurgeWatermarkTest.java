package io.ssyncd.table;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Entry;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.Outcome;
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
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ClearOrPurgeWatermarkTest {
  private static final long AT_MS = 1_800_000_000_000L;
  private static final Scope SHOP = Scope.farm("shop");

  private final SessionTable table = new SessionTable();
  private long index;

  private void apply(Entry entry) {
    assertThat(table.apply(++index, EntryCodec.encode(entry))).isEqualTo(Outcome.APPLIED);
  }

  private void watermark(Kind kind, @Nullable Scope scope, long atMs) {
    UUID request =
        new ClearOrPurgeWatermark(ClearOrPurgeWatermark.ClearOrPurgeTarget.of(kind, scope), atMs)
            .encodeAsNewRequestId();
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
  void evictsWatermarkAfterManyLaterRaftCommands() throws IOException {
    watermark(Kind.HTTP, SHOP, AT_MS + 1);
    watermark(Kind.HTTP, SHOP, AT_MS);
    for (int i = 1; i < AppliedRequests.MAX_REQUESTS; i++) {
      apply(new Entry.Open("lb1", UUID.randomUUID()));
    }
    assertThat(table.clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);
    assertThat(fromSnapshot().clearedOrPurgedAtMs(SHOP)).hasValue(AT_MS);

    apply(new Entry.Open("lb1", UUID.randomUUID()));
    assertThat(table.clearedOrPurgedAtMs(SHOP)).isEmpty();
  }
}
