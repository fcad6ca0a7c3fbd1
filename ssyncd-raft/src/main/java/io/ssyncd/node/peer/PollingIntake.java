package io.ssyncd.node.peer;

import io.ssyncd.node.Intake;
import java.util.function.BooleanSupplier;

/**
 * An intake that polls its source just before each batch. While a batch is due anyway, the source
 * need not wake up for each change.
 */
public interface PollingIntake extends Intake {
  /**
   * Sets the action that offers the source's unread changes. It must not block. It returns whether
   * the source relies on another poll after the commit interval.
   */
  void setPoller(BooleanSupplier poller);

  /**
   * Returns how long the source may leave new changes to the poller without delaying their commit.
   * That is 0 if no batch is due. Otherwise it is the commit interval, because the next batch polls
   * the source, and the one after it starts at least that much later.
   */
  long permittedPauseNanos();

  /**
   * Returns whether the queued changes were dropped, as at the end of the term. They are still
   * committed after the source has merely been stopped. Never blocks.
   */
  boolean isClosed();
}
