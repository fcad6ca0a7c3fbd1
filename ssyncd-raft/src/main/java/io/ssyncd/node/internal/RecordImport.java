package io.ssyncd.node.internal;

import io.ssyncd.node.Intake;
import io.ssyncd.session.Mutation;
import io.ssyncd.table.TableView;
import java.util.concurrent.CompletableFuture;

/**
 * Lets the leader add records from an external origin, such as another cluster, to the Raft log.
 * Imported records are batched with the leader's own changes and count towards the configured
 * record limits. A deposed leader cannot commit them.
 *
 * <p>The import ends when this member loses leadership. The caller must then offer any uncommitted
 * records to the new leader.
 *
 * <p>Thread-safe; never blocks. Create an import with {@code SyncNode#beginImport}.
 */
public abstract class RecordImport implements Intake, AutoCloseable {
  /**
   * Queues a change, replacing any queued change of the same key.
   *
   * @return false if the change was rejected because the queue is full or the import {@linkplain
   *     #isOver has ended}
   */
  @Override
  public abstract boolean offer(Mutation mutation);

  /** Returns the replicated state, which may not include the latest offered changes yet. */
  @Override
  public abstract TableView table();

  /**
   * Does nothing. {@link Intake} declares this method for reporting that the local proxy has
   * restarted, but imported records do not come from a local proxy.
   */
  @Override
  public void replaced() {}

  /**
   * Returns a future that completes when every change passed to {@link #offer} so far has been
   * either committed and applied on this member, or rejected. The future also completes when the
   * import ends.
   */
  public abstract CompletableFuture<Void> committed();

  /** Returns whether the import has ended, because it was closed or this leader's term is over. */
  public abstract boolean isOver();

  /** Returns the number of records rejected because of a record limit. */
  public abstract long refused();

  /**
   * Ends the import and discards queued changes. Wait for {@link #committed} first to keep them.
   */
  @Override
  public abstract void close();
}
