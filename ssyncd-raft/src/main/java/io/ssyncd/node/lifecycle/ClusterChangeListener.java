package io.ssyncd.node.lifecycle;

import io.ssyncd.log.Entry;
import io.ssyncd.log.Outcome;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.table.TableListener;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Runs a callback on the node thread when leadership or the set of replicated farms may have
 * changed. That is the case after a new leader's first log entry (OPEN), an operator command or a
 * snapshot restore. The listener itself is called on the thread that applies log entries.
 */
final class ClusterChangeListener implements TableListener {
  private final NodeLoop loop;
  private final Runnable callback;
  private final AtomicBoolean callbackScheduled = new AtomicBoolean();

  /**
   * @param callback runs on the node thread after a new leader's first log entry, an operator
   *     command or a snapshot restore was applied. One run may cover several such entries.
   */
  ClusterChangeListener(NodeLoop loop, Runnable callback) {
    this.loop = loop;
    this.callback = callback;
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (entry instanceof Entry.Open
        || entry instanceof Entry.Command
        || entry instanceof Entry.Restore restore
            && restore.step() instanceof Entry.RestoreStep.End) {
      ensureCallbackScheduled();
    }
  }

  @Override
  public void restored(long index) {
    ensureCallbackScheduled();
  }

  /**
   * Schedules the callback unless it is already scheduled. Otherwise the replay of the whole log
   * after a restart would queue one callback per entry.
   */
  private void ensureCallbackScheduled() {
    if (callbackScheduled.compareAndSet(false, true)) {
      loop.execute(
          () -> {
            callbackScheduled.set(false);
            callback.run();
          });
    }
  }
}
