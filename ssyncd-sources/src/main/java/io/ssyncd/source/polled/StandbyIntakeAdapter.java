package io.ssyncd.source.polled;

import io.ssyncd.node.Intake;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.function.Predicate;

/**
 * Adapts a standby's ingest queue to the interface that pollers use on the leader, so that the same
 * pollers can run on a standby. Only records that clients have used recently are forwarded.
 * Deletions, table flushes and requests to restore a re-created table are ignored.
 */
public final class StandbyIntakeAdapter implements Intake {
  private final StandbyIntake target;
  private final long sinceMs;
  private final Predicate<SessionRecord> fromClient;

  /**
   * Creates an adapter for a standby's ingest queue.
   *
   * @param target the queue that receives the forwarded records
   * @param sinceMs records that were last used before this time are not forwarded
   * @param fromClient tests whether a record results from a client's packet. It returns false if
   *     ssyncd itself may have written the record to this standby's kernel.
   */
  public StandbyIntakeAdapter(
      StandbyIntake target, long sinceMs, Predicate<SessionRecord> fromClient) {
    this.target = target;
    this.sinceMs = sinceMs;
    this.fromClient = fromClient;
  }

  @Override
  public boolean offer(Mutation mutation) {
    if (mutation instanceof Mutation.Put put
        && put.session().usedMs() >= sinceMs
        && fromClient.test(put.session())) {
      target.offer(put.session());
    }
    return true;
  }

  @Override
  public TableView table() {
    return target.replicatedState();
  }

  @Override
  public void replaced() {
    // Nothing to do when a standby's kernel table is re-created. The table is refilled when the
    // standby next writes the replicated records to its kernel, or when it becomes the leader.
  }
}
