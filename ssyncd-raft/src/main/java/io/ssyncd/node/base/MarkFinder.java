package io.ssyncd.node.base;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.session.Kind;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableListener;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Takes a copy-on-write view when a replay passes a mark. If the replay begins with a newer
 * snapshot, that snapshot serves only if its digest proves that the records are the same.
 * Thread-safe.
 */
final class MarkFinder implements TableListener {
  private final SessionTable table;
  private final BiConsumer<Kind, TableView> onFound;

  /** The marks that the replay has not reached. */
  private final Map<Kind, SyncedMark> awaited = new ConcurrentHashMap<>();

  MarkFinder(SessionTable table, BiConsumer<Kind, TableView> onFound) {
    this.table = table;
    this.onFound = onFound;
  }

  void start(Map<Kind, SyncedMark> marks) {
    awaited.putAll(marks);
    table.onApplied(this);
  }

  synchronized void cancel(Kind kind) {
    awaited.remove(kind);
  }

  synchronized void stop() {
    table.noMore(this);
    awaited.clear();
  }

  @Override
  public void beforeApplying(long index) {
    takeViews(mark -> mark.index() < index, /* exact= */ true);
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    takeViews(mark -> mark.index() == index, /* exact= */ true);
  }

  @Override
  public void restored(long index) {
    takeViews(mark -> mark.index() == index, /* exact= */ true);
    takeViews(mark -> mark.index() < index, /* exact= */ false);
  }

  private synchronized void takeViews(Predicate<SyncedMark> isReached, boolean exact) {
    awaited.forEach(
        (kind, mark) -> {
          if (isReached.test(mark)) {
            awaited.remove(kind);
            OptionalLong digest = table.digestAt(kind, table.appliedIndex());
            if (mark.digest().isPresent() ? mark.digest().equals(digest) : exact) {
              onFound.accept(kind, table.freeze(kind));
            }
          }
        });
  }
}
