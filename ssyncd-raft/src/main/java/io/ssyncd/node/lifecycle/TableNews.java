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
final class TableNews implements TableListener {
  private final NodeLoop loop;
  private final Runnable heard;
  private final AtomicBoolean told = new AtomicBoolean();

  /**
   * @param heard runs on the node thread after one or more control entries were applied
   */
  TableNews(NodeLoop loop, Runnable heard) {
    this.loop = loop;
    this.heard = heard;
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (entry instanceof Entry.Open
        || entry instanceof Entry.Command
        || entry instanceof Entry.Restore restore
            && restore.step() instanceof Entry.RestoreStep.End) {
      tell();
    }
  }

  @Override
  public void restored(long index) {
    tell();
  }

  /** Schedules at most one callback at a time, because a restart replays the whole log. */
  private void tell() {
    if (told.compareAndSet(false, true)) {
      loop.execute(
          () -> {
            told.set(false);
            heard.run();
          });
    }
  }
}
