package io.ssyncd.node.feed;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reports which replicated records belong in one local Pound proxy or group of kernel tables (the
 * sink), and which of them are missing there. {@link FeedWriter} does the writing.
 *
 * <p>Thread-safe; no method blocks.
 */
public final class FeedSink {
  private final Feed feed;
  private final ExceptionCatchingEndpoint endpoint;
  private final SinkWriteHealthTracker health;
  private final UnwrittenRecordEstimator backlog;

  FeedSink(
      Feed feed,
      ExceptionCatchingEndpoint endpoint,
      SinkWriteHealthTracker health,
      UnwrittenRecordEstimator backlog) {
    this.feed = feed;
    this.endpoint = endpoint;
    this.health = health;
    this.backlog = backlog;
  }

  /**
   * Passes the changes of an applied log entry to the code that writes Pound or the kernel, and
   * adds the new or updated records to the count of unwritten records.
   *
   * @param mutations the entry's changes; empty if any record may have changed
   */
  void onRecordsChanged(List<Mutation> mutations) {
    endpoint.runIfOpen(end -> end.sink().changed(mutations));
    long puts = 0;
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.Put put && isResponsibleForKey(put.session().key())) {
        puts++;
      }
    }
    backlog.addChangedRecordCount(puts);
  }

  /** See {@link io.ssyncd.node.SessionSink#setWriteRequestHandler}. */
  void setWriteRequestHandler(Runnable handler) {
    endpoint.runIfOpen(end -> end.sink().setWriteRequestHandler(handler));
  }

  private boolean isResponsibleForKey(SessionKey key) {
    return key.kind() == feed.kind()
        && (!feed.kind().isProxy() || key.scopeName().equals(feed.name()));
  }

  /**
   * Returns whether this sink writes the records of the given farm, table or map, either directly
   * or by converting them from another record kind.
   */
  public boolean acceptsRecordsFrom(Scope scope) {
    return feed.covers(scope) || endpoint.endpointSatisfies(end -> end.takesIn(scope));
  }

  /**
   * Returns how many replicated records belong in this sink, given the record count of each farm,
   * table and map.
   */
  public long countRecordsDestinedForThisSink(Map<Scope, Integer> recordCountsByFarmOrTable) {
    return recordCountsByFarmOrTable.entrySet().stream()
        .filter(each -> acceptsRecordsFrom(each.getKey()))
        .mapToLong(Map.Entry::getValue)
        .sum();
  }

  /**
   * Returns the farms, tables or maps that another program has emptied on this host, as a firewall
   * reload does with kernel tables.
   *
   * <p>If there are any, this method also marks all records as unwritten.
   */
  public Set<Scope> pollExternallyFlushedScopes() {
    Set<Scope> emptied = endpoint.queryOrFallback(end -> end.sink().emptied(), Set.of());
    if (!emptied.isEmpty()) {
      backlog.markAllRecordsUnwritten();
    }
    return emptied;
  }

  /**
   * Returns whether the proxy has restarted and ssyncd has not yet written any sessions to the new
   * process.
   */
  public boolean isProxyEmptyAfterRestart() {
    return endpoint.endpointSatisfies(end -> end.sink().isUnwritten());
  }

  /**
   * Returns whether the replicated records must be written to Pound or the kernel. That is the case
   * if no write has completed yet, the last write failed or was aborted, or Pound has restarted
   * since. Records that were refused or failed verification do not by themselves require another
   * write.
   */
  public boolean needsWrite() {
    NodeStatus.SinkStatus now = health.status();
    return endpoint.isOpen()
        && (now.lastWrite() == null || now.lastError() != null || isProxyEmptyAfterRestart());
  }

  /**
   * Returns a message that says how many replicated records may be missing from this host's Pound
   * or kernel. Returns null unless the last write failed or this member, as a new leader, is still
   * restoring its records.
   */
  @Nullable String describeMissingRecords(TableView table) {
    if (!health.isRestoringOrLastWriteFailed()) {
      return null;
    }
    long all = countRecordsDestinedForThisSink(table.counts());
    OptionalLong left = endpoint.queryOrFallback(end -> end.sink().left(), OptionalLong.empty());
    String count = left.isPresent() ? left.getAsLong() + " of " + all : "up to " + all;
    return feed + " is missing " + count + " records";
  }

  /**
   * Clears the warning about an incomplete write once it is obsolete, for example because the proxy
   * has restarted or the affected records have expired.
   */
  void clearPartialWriteWarningIfObsolete(TableView table, long nowNanos) {
    if (isProxyEmptyAfterRestart()) {
      health.resetToIdleIfInState(SinkState.PARTIAL);
    }
    health.clearObsoleteWriteFailures(
        table, nowNanos, report -> endpoint.endpointSatisfies(end -> end.sink().isOver(report)));
  }
}
