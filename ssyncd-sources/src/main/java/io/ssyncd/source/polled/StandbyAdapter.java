package io.ssyncd.source.polled;

import io.ssyncd.node.Intake;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.function.Predicate;

/**
 * Lets the leader's polling code run on a standby. Forwards records that clients used recently, and
 * ignores deletions, clears and write-back requests.
 */
public final class StandbyAdapter implements Intake {
  private final StandbyIntake target;
  private final long sinceMs;
  private final Predicate<SessionRecord> fromClient;

  /**
   * Creates an adapter that forwards the records that clients have used since {@code sinceMs} to
   * {@code target}.
   *
   * @param fromClient returns false for a record that ssyncd itself may have written to this
   *     standby's kernel
   */
  public StandbyAdapter(StandbyIntake target, long sinceMs, Predicate<SessionRecord> fromClient) {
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
    return target.table();
  }

  @Override
  public void replaced() {
    // A standby ignores the notification that a kernel table was re-created. The standby's regular
    // writes refill the table, as does a promotion to leader.
  }
}
