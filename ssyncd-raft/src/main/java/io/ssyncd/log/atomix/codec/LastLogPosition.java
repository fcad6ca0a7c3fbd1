package io.ssyncd.log.atomix.codec;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;

/**
 * The term and index of the last entry in a Raft log.
 *
 * @param term the entry's term, or 0 for an empty log
 */
public record LastLogPosition(long term, long index) implements Comparable<LastLogPosition> {
  public static final LastLogPosition EMPTY = new LastLogPosition(0, 0);

  /** Returns the end of a server's log. Must be called on the Raft thread. */
  public static LastLogPosition of(RaftContext server) {
    Indexed<RaftLogEntry> last = server.getLogWriter().getLastEntry();
    return last == null ? EMPTY : new LastLogPosition(last.entry().term(), last.index());
  }

  /**
   * Compares by term and then by index, as in the election restriction (Raft paper, section 5.4.1).
   */
  @Override
  public int compareTo(LastLogPosition other) {
    int byTerm = Long.compare(term, other.term);
    return byTerm != 0 ? byTerm : Long.compare(index, other.index);
  }

  public boolean isAtLeastAsUpToDateAs(LastLogPosition other) {
    return compareTo(other) >= 0;
  }

  public byte[] encode() {
    return new FieldWriter().writeI64(term).writeI64(index).toByteArray();
  }

  public static LastLogPosition decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the term and index of the last log entry", bytes, 2 * Long.BYTES);
    return new LastLogPosition(from.readI64(), from.readI64());
  }
}
