package io.ssyncd.table.state;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import org.jspecify.annotations.Nullable;

/**
 * Receives a callback after each log entry is applied. Callbacks run on the applying thread, one at
 * a time and in log order. They must return quickly and must not wait for the log.
 */
public interface TableListener {
  /** Called before an entry is applied, while the state still reflects all lower indexes. */
  default void beforeApplying(long index) {}

  /**
   * Called after an entry was applied, when its effects are already visible to readers.
   *
   * @param index the entry's log index
   * @param entry the decoded entry, or null if it was malformed
   * @param outcome the result of applying the entry
   */
  void applied(long index, @Nullable Entry entry, Outcome outcome);

  /**
   * Called after a snapshot replaced the whole replicated state. The entries in the snapshot are
   * not reported individually.
   *
   * @param index the last log index included in the snapshot
   */
  default void restored(long index) {}
}
