package io.ssyncd.log;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The state machine to which the replicated log applies committed entries. The methods are called
 * one at a time, and only a backup calls {@link #takeSnapshot} from another thread than the log's.
 * They must be deterministic, so that all members reach the same state.
 */
public interface StateMachine {
  /**
   * Applies a committed entry.
   *
   * @param index the entry's log index, which increases with every call
   * @param entry the proposed bytes, which the state machine may retain
   * @return the result of applying the entry
   * @throws RuntimeException only for a fatal error, such as an entry from a newer release or a
   *     bug; the log then halts this member so that its state cannot diverge
   */
  Outcome apply(long index, byte[] entry);

  /**
   * Applies a committed entry with its timestamp. The log calls this overload.
   *
   * @param atMs when the entry was proposed, in milliseconds since 1970 on the clock of the leader
   *     at that time
   */
  default Outcome apply(long index, long atMs, byte[] entry) {
    return apply(index, entry);
  }

  /**
   * Returns a digest that is equal on members with equal state, or 0 if the state is not to be
   * compared. May be called from any thread, concurrently with other methods.
   */
  default long stateDigest() {
    return 0;
  }

  /**
   * Writes the complete state to a stream. Streaming is used because a serialized copy of the state
   * may not fit into memory.
   *
   * @throws IOException if writing fails; the log then halts the member instead of keeping an
   *     incomplete snapshot
   */
  void writeSnapshot(OutputStream to) throws IOException;

  /**
   * Captures the current state so that another thread can write it later. Applying entries pauses
   * only until this method returns. The default implementation buffers the output of {@link
   * #writeSnapshot} in memory.
   *
   * @throws IOException if the state cannot be captured; the log then halts the member
   */
  default Snapshot takeSnapshot() throws IOException {
    ByteArrayOutputStream written = new ByteArrayOutputStream();
    writeSnapshot(written);
    return written::writeTo;
  }

  /** A point-in-time copy of a state machine's state. */
  @FunctionalInterface
  interface Snapshot {
    /**
     * Writes the captured state. Called once, on any thread, while the state machine continues to
     * apply entries.
     *
     * @throws IOException if writing fails; the log then halts the member
     */
    void writeTo(OutputStream to) throws IOException;
  }

  /**
   * Replaces the complete state with a snapshot from {@link #writeSnapshot}. On failure, the state
   * is left unchanged.
   *
   * @param from exactly the bytes that were written; trailing bytes count as corruption
   * @throws IOException if the snapshot is corrupt or incomplete; the log then halts the member
   */
  void readSnapshot(InputStream from) throws IOException;
}
