package io.ssyncd.embed.internal;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;

/**
 * Names a line of committed entries. It changes whenever the cluster may have lost some. The stored
 * form is {@code identity | restoredIndex i64}.
 *
 * @param identity the cluster's identity, which changes after a restore and after a majority has
 *     lost its logs. In the log, the time of a batch may follow; see {@link #at}.
 * @param restoredIndex the last log index of the backup from which the cluster was formed, or 0.
 *     After a restore, it exceeds every such index that the backup contains.
 */
public record History(Bytes identity, long restoredIndex) {
  /** The history of a batch in format 1, and of a state that has never applied format 2. */
  public static final History NONE = new History(Bytes.EMPTY, 0);

  /** Returns {@link #NONE} while the cluster has no identity. */
  public static History of(ReplicatedLog raft) {
    // Read the identity first. The index is known from the same moment on.
    return raft.identity()
        .map(text -> new History(Bytes.utf8(text), raft.restoredIndex()))
        .orElse(NONE);
  }

  public boolean isKnown() {
    return !equals(NONE);
  }

  /**
   * Returns the history for a batch that is proposed at the given time. A rolled-back disk can lose
   * committed entries without a change of the identity, so each millisecond counts as a new
   * history. The {@link LeaseTable} then raises its fencing tokens to the batch's time.
   */
  History at(long nowMs) {
    if (!isKnown()) {
      return this;
    }
    ByteBuffer stamped = ByteBuffer.allocate(identity.length() + Long.BYTES);
    identity.writeTo(stamped);
    return new History(Bytes.of(stamped.putLong(nowMs).array()), restoredIndex);
  }
}
