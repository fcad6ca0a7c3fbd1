package io.ssyncd.node;

import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;

/**
 * Takes the records that clients create or use on this host while its source is not started. The
 * node sends them to the leader, which merges them into the cluster. Nothing can be deleted this
 * way. Thread-safe; never blocks.
 */
public interface StandbyIntake {
  /**
   * Queues a record, in place of any queued record with the same key. The node discards it if the
   * VIP was elsewhere, if the cluster's record is at least as new, if an operator has cleared or
   * purged it since, or if the queue is full.
   */
  void offer(SessionRecord record);

  /** This node's replica, with times converted to this host's clock. It is stale in a split. */
  TableView table();

  /** See {@link Intake#readsLabels}. */
  boolean readsLabels();
}
