package io.ssyncd.table.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RandomRecords;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.ThreadAllocations;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SnapshotTest {
  private static final int CRC_BYTES = 4;

  private final RandomRecords generator = RandomRecords.withDistinctKeys();
  private final SessionTableFixture fixture = sample(generator, 30);

  private static SessionTableFixture sample(RandomRecords generator, int records) {
    SessionTableFixture fixture = SessionTableFixture.withOpenEpoch();
    fixture.apply(
        new Entry.Command(generator.uuid(), new Entry.Operation.StartFeed(Feed.farm("f1"))));
    fixture.apply(new Entry.Command(generator.uuid(), new Entry.Operation.StopFeed(Feed.RECENT)));
    for (int i = 0; i < records; i++) {
      // Skip long records, because the tests corrupt every byte of the snapshot in turn.
      Scope scope = i % 3 == 0 ? Scope.table("T" + i % 2) : Scope.farm("f" + i % 2);
      SessionRecord record = generator.record(scope);
      while (RecordCodec.size(record) > 1000) {
        record = generator.record(scope);
      }
      fixture.apply(new Mutation.Put(record));
    }
    fixture.apply(new Entry.Mark(generator.uuid()));
    return fixture;
  }

  @Test
  void snapshotRestoresTheCompleteState() throws Exception {
    SessionTable read = SessionTableFixture.fromSnapshot(fixture.snapshot());
    assertThat(read.digest()).as("%s", generator).isEqualTo(fixture.table.digest());
    assertThat(read.counts()).isEqualTo(fixture.table.counts());
    assertThat(read.startedFeeds()).containsExactly(Feed.farm("f1"));
    assertThat(read.stoppedFeeds()).containsExactly(Feed.RECENT);
    assertThat(read.appliedIndex()).isEqualTo(fixture.table.appliedIndex());
    assertThat(read.epoch()).isEqualTo(1);
    assertThat(read.ingester()).isEqualTo("lb1");
    assertThat(read.sequence()).isEqualTo(30);
    assertThat(read.marks()).hasSize(1).isEqualTo(fixture.table.marks());
    assertThat(read.appliedAt(new UUID(0, 1))).hasValue(1);
    fixture.table = read;
    assertThat(fixture.apply(new Mutation.ClearScope(Scope.farm("f1")))).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void snapshotExcludesChangesAppliedAfterItWasTaken() throws Exception {
    String digest = fixture.table.digest();
    StateMachine.Snapshot taken = fixture.table.takeSnapshot();
    for (int i = 0; i < 100; i++) {
      fixture.apply(generator.mutation());
    }
    fixture.apply(new Entry.Open("lb2", generator.uuid()));
    ByteArrayOutputStream written = new ByteArrayOutputStream();
    taken.writeTo(written);
    assertThat(SessionTableFixture.fromSnapshot(written.toByteArray()).digest())
        .as("%s", generator)
        .isEqualTo(digest);
    assertThat(fixture.table.digest()).as("%s", generator).isNotEqualTo(digest);
  }

  @Test
  void snapshotOfEmptyStateRestoresEmptyState() throws Exception {
    SessionTable read = SessionTableFixture.fromSnapshot(new SessionTableFixture().snapshot());
    assertThat(read.counts()).isEmpty();
    assertThat(read.ingester()).isNull();
    assertThat(read.digest()).isEqualTo(new SessionTable().digest());
  }

  @Test
  void snapshotPreservesEvictionOrderOfRequestIds() throws Exception {
    for (int i = 0; i < AppliedRequests.MAX_REQUESTS; i++) {
      fixture.apply(
          new Entry.Command(generator.uuid(), new Entry.Operation.StartFeed(Feed.RECENT)));
    }
    SessionTable read = SessionTableFixture.fromSnapshot(fixture.snapshot());
    SessionTableFixture other = new SessionTableFixture();
    other.table = read;
    for (int i = 0; i < 10; i++) {
      Entry next = new Entry.Command(generator.uuid(), new Entry.Operation.StartFeed(Feed.RECENT));
      fixture.apply(next);
      other.apply(next);
      assertThat(read.digest()).as("%s", generator).isEqualTo(fixture.table.digest());
    }
  }

  @Test
  void readsCompleteSnapshotDespiteShortReads() throws Exception {
    InputStream slow =
        new FilterInputStream(new ByteArrayInputStream(fixture.snapshot())) {
          @Override
          public int read(byte[] to, int offset, int length) throws IOException {
            return super.read(to, offset, Math.min(length, 7));
          }
        };
    SessionTable read = new SessionTable();
    read.readSnapshot(slow);
    assertThat(read.digest()).isEqualTo(fixture.table.digest());
  }

  @Test
  void restoringSnapshotNotifiesListenersAndWaiters() throws Exception {
    SessionTable read = new SessionTable();
    List<Long> restored = new ArrayList<>();
    read.onApplied(
        new TableListener() {
          @Override
          public void applied(long index, Entry entry, Outcome outcome) {}

          @Override
          public void restored(long index) {
            restored.add(index);
          }
        });
    var waiting = read.awaitApplied(2);
    read.readSnapshot(new ByteArrayInputStream(fixture.snapshot()));
    assertThat(restored).containsExactly(fixture.table.appliedIndex());
    assertThat(waiting).isCompletedWithValue(fixture.table.appliedIndex());
  }

  @Test
  @Tag("raft")
  void rejectsSnapshotWithAnyCorruptByteAndKeepsPreviousState() {
    byte[] snapshot = fixture.snapshot();
    for (int at = 0; at < snapshot.length; at++) {
      for (int flip : new int[] {1, 0x80, 0xFF}) {
        byte[] damaged = snapshot.clone();
        damaged[at] ^= (byte) flip;
        assertRejected(damaged);
      }
    }
  }

  @Test
  void rejectsSnapshotTruncatedAtAnyOffset() {
    byte[] snapshot = fixture.snapshot();
    for (int length = 0; length < snapshot.length; length++) {
      assertRejected(Arrays.copyOf(snapshot, length));
    }
  }

  @Test
  void rejectsSnapshotWithTrailingBytes() {
    byte[] snapshot = fixture.snapshot();
    assertThat(assertRejected(Arrays.copyOf(snapshot, snapshot.length + 1)))
        .hasMessageContaining("follows the end")
        .hasMessageContaining("byte " + snapshot.length);
  }

  @Test
  void rejectsAnUnsupportedSnapshotVersion() {
    byte[] snapshot = fixture.snapshot();
    snapshot[9] = 4;
    assertThat(assertRejected(snapshot)).hasMessageContainingAll("version 4", "2 to 3");
  }

  @Test
  void digestDetectsCorruptRecordEvenIfSnapshotChecksumMatches() {
    byte[] snapshot = fixture.snapshot();
    // The number of services and the digest follow the records.
    int lastByteOfARecord = snapshot.length - CRC_BYTES - 8 - 1 - 1;
    snapshot[lastByteOfARecord] ^= 1;
    assertThat(assertRejected(withValidChecksum(snapshot))).hasMessageContaining("digest");
  }

  @Test
  @Tag("raft")
  void corruptLengthFieldsDoNotCauseLargeAllocations() {
    byte[] snapshot = fixture.snapshot();
    int counts = 8 + 2 + 1 + 3 * 8 + 1 + 4;
    for (int at = counts; at + 4 < snapshot.length; at++) {
      for (int count : new int[] {Integer.MAX_VALUE, -1, 1 << 24}) {
        byte[] damaged = snapshot.clone();
        ByteBuffer.wrap(damaged).putInt(at, count);
        if (Arrays.equals(damaged, snapshot)) {
          continue;
        }
        // Measure the second attempt, because the first also allocates memory for class loading and
        // messages.
        assertRejected(damaged);
        long before = ThreadAllocations.bytes();
        assertRejected(damaged);
        assertThat(ThreadAllocations.bytes() - before).isLessThan(2 << 20);
      }
    }
  }

  @Test
  void rejectsSnapshotWithTooManyRequestIds() {
    byte[] snapshot = new SessionTableFixture().snapshot();
    int requests = 8 + 2 + 1 + 3 * 8 + 1 + 4 + 4;
    ByteBuffer.wrap(snapshot).putInt(requests, AppliedRequests.MAX_REQUESTS + 1);
    assertThat(assertRejected(snapshot)).hasMessageContaining("4097").hasMessageContaining("4096");
  }

  @Test
  void writeFailsWhenTheDiskIsFull() {
    OutputStream full =
        new OutputStream() {
          @Override
          public void write(int b) throws IOException {
            throw new IOException("No space left on device");
          }
        };
    assertThatThrownBy(() -> fixture.table.writeSnapshot(full))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("No space");
  }

  /**
   * Asserts that restoring the snapshot fails and leaves the existing state unchanged. Returns the
   * exception.
   */
  private Throwable assertRejected(byte[] snapshot) {
    String before = restoreTarget.table.digest();
    Throwable thrown =
        catchThrowable(() -> restoreTarget.table.readSnapshot(new ByteArrayInputStream(snapshot)));
    assertThat(thrown)
        .as("%s", generator)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("byte ");
    assertThat(restoreTarget.table.digest()).isEqualTo(before);
    assertThat(restoreTarget.table.count(Kind.HTTP)).isEqualTo(2);
    return thrown;
  }

  private final SessionTableFixture restoreTarget = populatedFixture();

  private SessionTableFixture populatedFixture() {
    SessionTableFixture some = SessionTableFixture.withOpenEpoch();
    some.apply(new Mutation.Put(generator.record(Scope.farm("old"))));
    some.apply(new Mutation.Put(generator.record(Scope.farm("old"))));
    return some;
  }

  private static byte[] withValidChecksum(byte[] snapshot) {
    CRC32C crc = new CRC32C();
    crc.update(snapshot, 0, snapshot.length - CRC_BYTES);
    ByteBuffer.wrap(snapshot).putInt(snapshot.length - CRC_BYTES, (int) crc.getValue());
    return snapshot;
  }
}
