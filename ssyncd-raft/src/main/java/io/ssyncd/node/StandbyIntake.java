package io.ssyncd.node;

import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;

/**
 * The queue for records, such as sticky sessions, that clients create or use on this host while
 * another member leads. The records are forwarded to the leader, which merges them into the
 * replicated state. Deletions cannot be forwarded. Thread-safe; never blocks.
 */
public interface StandbyIntake {
  /**
   * Queues a record for forwarding to the leader, replacing any queued record with the same key.
   * The record is discarded in any of these cases:
   *
   * <ul>
   *   <li>Another host held the VIP when the client used the record.
   *   <li>The replicated record is at least as new.
   *   <li>An operator has cleared or purged the record since its last use.
   *   <li>The queue is full.
   * </ul>
   */
  void offer(SessionRecord record);

  /**
   * Returns this member's copy of the replicated records, with timestamps converted to this host's
   * clock. The copy is stale during a network partition, and can include uncommitted entries after
   * a start without a quorum.
   */
  TableView replicatedState();
}
