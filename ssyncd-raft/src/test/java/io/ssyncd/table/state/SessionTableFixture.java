package io.ssyncd.table.state;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Mutation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.UUID;

/**
 * Applies entries to a {@link SessionTable} as the Raft log would, and writes and restores its
 * snapshots.
 */
final class SessionTableFixture {
  SessionTable table = new SessionTable();
  private long sequence;

  /** Returns a fixture in which member lb1 has opened an epoch and may therefore commit records. */
  static SessionTableFixture withOpenEpoch() {
    SessionTableFixture fixture = new SessionTableFixture();
    fixture.apply(new Entry.Open("lb1", new UUID(0, 1)));
    return fixture;
  }

  Outcome apply(Entry entry) {
    return table.apply(table.appliedIndex() + 1, EntryCodec.encode(entry));
  }

  Outcome apply(List<Mutation> mutations) {
    return apply(new Entry.Batch("lb1", table.epoch(), ++sequence, mutations));
  }

  Outcome apply(Mutation... mutations) {
    return apply(List.of(mutations));
  }

  byte[] snapshot() {
    try {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      table.writeSnapshot(bytes);
      return bytes.toByteArray();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static SessionTable fromSnapshot(byte[] snapshot) throws IOException {
    SessionTable table = new SessionTable();
    table.readSnapshot(new ByteArrayInputStream(snapshot));
    return table;
  }
}
