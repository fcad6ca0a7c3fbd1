package io.ssyncd.source.polled;

import io.ssyncd.node.Intake;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.function.Predicate;

/**
 * Lets the polling code of a leader run in standby mode. It passes on the records that were used
 * recently, and ignores deletions, clears and requests to write the table back.
 */
public final class StandbyAdapter implements Intake {
  private final StandbyIntake to;
  private final long sinceMs;
  private final Predicate<SessionRecord> fromClient;

  /**
   * @param fromClient false for a record that may only be the sink's work
   */
  public StandbyAdapter(StandbyIntake to, long sinceMs, Predicate<SessionRecord> fromClient) {
    this.to = to;
    this.sinceMs = sinceMs;
    this.fromClient = fromClient;
  }

  @Override
  public boolean offer(Mutation mutation) {
    if (mutation instanceof Mutation.Put put
        && put.session().usedMs() >= sinceMs
        && fromClient.test(put.session())) {
      to.offer(put.session());
    }
    return true;
  }

  @Override
  public TableView table() {
    return to.table();
  }

  @Override
  public void replaced() {
    // The writes of a follower, or the next promotion, refill a table that was recreated.
  }
}
