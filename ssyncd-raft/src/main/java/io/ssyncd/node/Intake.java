package io.ssyncd.node;

import io.ssyncd.session.Mutation;
import io.ssyncd.table.TableView;

/**
 * The queue through which a source submits local record changes to the Raft log. Thread-safe. No
 * method blocks, because a blocked source would stall the proxy's traffic.
 */
public interface Intake {
  /**
   * Queues a change. A newer change replaces a queued change with the same key.
   *
   * @return false if the queue is full and the change was dropped; {@link SessionSource#resync()}
   *     is then called once the queue has drained
   */
  boolean offer(Mutation mutation);

  /**
   * Returns the committed records. Changes that are still queued for replication are not included.
   */
  TableView table();

  /**
   * Reports that the local proxy process was replaced by a restart and has lost its sessions. In
   * response, the node stops reading changes from the proxy, writes the replicated records to the
   * new process, and resumes reading.
   */
  void replaced();
}
