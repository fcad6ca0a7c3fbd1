package io.ssyncd.node.ingest;

import io.ssyncd.node.HostRecords;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Proposes the records that other members, or this one, collected while they were not ingesting.
 * Lives for one term. Thread-safe.
 *
 * <p>Each record is compared with the table when its batch is built, because every earlier batch
 * has been applied by then. Merged records come first in a batch, so that the leader's own changes
 * to the same keys win.
 */
public final class MergeIntake {
  private final Ingest ingest;
  private final FeedIntake intake;

  /**
   * @param inOwnTime the table with its watermarks in the time of this host
   * @param aliases finds a record that the table holds under another form of its key
   */
  public MergeIntake(TableView table, TableView inOwnTime, HostRecords aliases, Ingest ingest) {
    this.ingest = ingest;
    this.intake =
        new FeedIntake(
            "merged sessions",
            table,
            FeedIntake.MAX_KEYS,
            new FeedCounters(),
            ingest::wake,
            () -> {},
            ingest::readsLabels);
    intake.admitOnly(record -> wins(record, inOwnTime, aliases));
    ingest.addFirst(intake);
  }

  /** The newer record wins, and the cluster's wins a tie. A dropped record stays dropped. */
  private static boolean wins(SessionRecord record, TableView table, HostRecords aliases) {
    SessionRecord held = table.get(record.key());
    if (held == null) {
      held = aliases.other(record.key(), table);
    }
    return held == null ? !table.isLeftover(record) : record.usedMs() > held.usedMs();
  }

  /**
   * Merges records. Repeating a call is harmless.
   *
   * @return true once each record is committed or has lost; false if the caller must retry, because
   *     the term ended, the queue is full or a member cannot read these records yet
   */
  public CompletableFuture<Boolean> merge(List<SessionRecord> records) {
    for (SessionRecord record : records) {
      if (!isReadable(record) || !intake.offerUnlessOlder(new Mutation.Put(record))) {
        return CompletableFuture.completedFuture(false);
      }
    }
    return ingest.drained(intake).thenApply(drained -> !intake.isClosed());
  }

  private boolean isReadable(SessionRecord record) {
    return ingest.reads(record.key().kind())
        && (!record.key().isLabelled() || ingest.readsLabels());
  }
}
