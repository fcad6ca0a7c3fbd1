package io.ssyncd.node;

import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;

/**
 * Accepts the records that clients create or use on this host while it is not ingesting as the
 * leader. The records are forwarded to the leader, which merges them into the replicated state.
 * Deletions are not supported. Thread-safe; never blocks.
 */
public interface StandbyIntake {
  /**
   * Queues a record for forwarding to the leader, replacing any queued record with the same key.
   * The record is discarded if another host held the VIP, if the replicated record is at least as
   * new, if an operator has cleared or purged the record since its last use, or if the queue is
   * full.
   */
  void offer(SessionRecord record);

  /**
   * Returns the local replica, with timestamps converted to this host's clock. The replica is stale
   * during a network partition.
   */
  TableView table();

  /**
   * Returns whether all members support session keys that identify a service by label; see {@link
   * Intake#readsLabels}.
   */
  boolean readsLabels();
}
