package io.ssyncd.node.admin;

import io.ssyncd.log.Entry;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.table.TableListener;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes purged records from this member's disk. When the last entry of a purge is applied, this
 * class takes a snapshot, which deletes the older log segments and snapshot. A member that was down
 * does so when it applies that entry, unless it receives a snapshot instead. Thread-safe.
 */
public final class PostPurgeLogCompactor implements TableListener {
  private static final Logger log = LoggerFactory.getLogger(PostPurgeLogCompactor.class);

  private final ReplicatedLog raft;
  private final AtomicLong compactedIndex = new AtomicLong();

  public PostPurgeLogCompactor(ReplicatedLog raft) {
    this.raft = raft;
  }

  /**
   * Returns the log index at which the most recent completed purge ended, or 0 if there is none. A
   * purge counts as completed once its records have been erased from this member's disk.
   */
  public long lastCompletedPurgeIndex() {
    return compactedIndex.get();
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (entry instanceof Entry.Purge purge && purge.last()) {
      CompletableFuture<Void> taken;
      try {
        taken = raft.snapshot();
      } catch (RuntimeException e) {
        taken = CompletableFuture.failedFuture(e);
      }
      var unused = taken.whenComplete((ok, error) -> onPostPurgeSnapshotFinished(index, error));
    }
  }

  private void onPostPurgeSnapshotFinished(long purgeIndex, @Nullable Throwable error) {
    if (error == null) {
      compactedIndex.accumulateAndGet(purgeIndex, Math::max);
      log.info(
          "The Raft log segments no longer contain the records that were purged up to entry {}.",
          purgeIndex);
    } else {
      log.warn(
          "The snapshot after the purge at entry {} failed. The Raft log segments may contain"
              + " purged records until the log is next compacted. Repeat the purge. Cause: {}",
          purgeIndex,
          FailureCause.messageOf(FailureCause.unwrap(error)));
    }
  }
}
