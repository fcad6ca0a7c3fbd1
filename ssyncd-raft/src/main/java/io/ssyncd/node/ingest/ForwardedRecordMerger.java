package io.ssyncd.node.ingest;

import io.ssyncd.node.HostRecords;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Adds records that clients created on standbys to the replicated state, by proposing them to the
 * Raft log. It does the same for records created on this member before it began to replicate as the
 * leader. The leader has one instance per term. Thread-safe.
 *
 * <p>A record is dropped if the cluster already has a newer version of it. That check runs when the
 * record is added to a batch, because all earlier batches have been applied by then. These records
 * come first in a batch, so that the leader's own changes to the same keys overwrite them.
 */
public final class ForwardedRecordMerger {
  private final IngestBatcher ingest;
  private final FeedIntake intake;

  /**
   * @param table the replicated state, with no times converted
   * @param localTimeTable the same state, but with the times of clear and purge commands converted
   *     to this host's clock
   * @param aliases finds a session that is replicated under its other key format. A key names its
   *     Pound service either by position in pound.cfg or by a stable ID (label).
   */
  public ForwardedRecordMerger(
      TableView table, TableView localTimeTable, HostRecords aliases, IngestBatcher ingest) {
    this.ingest = ingest;
    this.intake =
        new FeedIntake(
            "merged sessions",
            table,
            FeedIntake.MAX_KEYS,
            new IngestQueueCounters(),
            ingest::onChangesQueued,
            () -> {},
            ingest::clusterSupportsStablePoundServiceIds);
    intake.setRecordFilter(record -> shouldMerge(record, localTimeTable, aliases));
    ingest.addHighPriorityQueue(intake);
  }

  /**
   * Returns whether a forwarded record is newer than the replicated one. Returns false for a record
   * that an operator has cleared or purged since its last use.
   */
  private static boolean shouldMerge(
      SessionRecord record, TableView table, HostRecords keyAliasLookup) {
    SessionRecord held = table.get(record.key());
    if (held == null) {
      held = keyAliasLookup.other(record.key(), table);
    }
    return held == null
        ? !table.isStaleCopyOfDeletedRecord(record)
        : record.usedMs() > held.usedMs();
  }

  /**
   * Merges records into the replicated state. Idempotent.
   *
   * @return true once each record is committed or rejected as outdated; false if the caller must
   *     retry, because the term ended, the queue is full or a member does not support these records
   *     yet
   */
  public CompletableFuture<Boolean> merge(List<SessionRecord> records) {
    for (SessionRecord record : records) {
      if (!isSupportedByAllMembers(record) || !intake.enqueueIfNewer(new Mutation.Put(record))) {
        return CompletableFuture.completedFuture(false);
      }
    }
    return ingest.whenDrained(intake).thenApply(drained -> !intake.isClosed());
  }

  private boolean isSupportedByAllMembers(SessionRecord record) {
    return ingest.isSupportedByAllMembers(record.key().kind())
        && (!record.key().isLabelled() || ingest.clusterSupportsStablePoundServiceIds());
  }
}
