package io.ssyncd.node.history;

import io.ssyncd.session.SessionRecord;
import org.jspecify.annotations.Nullable;

/**
 * A change that one Raft log entry made to a record.
 *
 * @param index the entry's log index
 * @param atMs when the entry was proposed, in Unix milliseconds on the leader's clock
 * @param what the type of change
 * @param record the new value; null if the record was removed
 */
public record RecordChange(long index, long atMs, What what, @Nullable SessionRecord record) {
  /** The type of a change to a record. */
  public enum What {
    /** The record was created or updated. */
    PUT,
    /** The record was deleted individually. */
    DELETE,
    /** The record was deleted because its whole farm, table or map was cleared. */
    CLEAR,
    /** A snapshot restore replaced or removed the record. */
    RESTORED
  }
}
