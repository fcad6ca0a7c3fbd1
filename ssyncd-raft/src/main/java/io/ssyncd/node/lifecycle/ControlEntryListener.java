package io.ssyncd.node.lifecycle;

import io.ssyncd.log.Entry;
import io.ssyncd.log.Outcome;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.table.TableListener;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Notifies the node thread when an OPEN entry, an operator command or a snapshot restore has been
 * applied. Called on the thread that applies log entries.
 */
final class ControlEntryListener implements TableListener {
  private final NodeLoop loop;
  private final Runnable callback;
  private final AtomicBoolean callbackScheduled = new AtomicBoolean();

  /**
   * @param callback runs on the node thread after one or more control entries were applied
   */
  ControlEntryListener(NodeLoop loop, Runnable callback) {
    this.loop = loop;
    this.callback = callback;
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (entry instanceof Entry.Open
        || entry instanceof Entry.Command
        || entry instanceof Entry.Restore restore
            && restore.step() instanceof Entry.RestoreStep.End) {
      scheduleCallback();
    }
  }

  @Override
  public void restored(long index) {
    scheduleCallback();
  }

  /** Schedules at most one callback at a time, because a restart replays the whole log. */
  private void scheduleCallback() {
    if (callbackScheduled.compareAndSet(false, true)) {
      loop.execute(
          () -> {
            callbackScheduled.set(false);
            callback.run();
          });
    }
  }
}
