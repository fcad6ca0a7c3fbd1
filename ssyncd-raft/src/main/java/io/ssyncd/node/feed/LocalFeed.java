package io.ssyncd.node.feed;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.Figure;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This host's replication of one feed: a proxy's farm, all xt_recent tables or all nftables maps.
 * An instance exists on both leaders and followers. It starts and stops the ingest of local
 * changes, and reports which records are missing locally. {@link FeedWriter} performs the writes.
 *
 * <p>Only the node thread starts and stops the ingest. The other methods are thread-safe unless
 * they state otherwise. No method blocks.
 */
public final class LocalFeed {
  /**
   * The interval between checks of whether the proxy or the kernel would reject any replicated
   * records.
   */
  private static final Duration COMPATIBILITY_CHECK_INTERVAL = Duration.ofSeconds(10);

  /** How long the warning about changes that were too large to replicate stays active. */
  private static final Duration OVERSIZE_WARNING_DURATION = Duration.ofHours(1);

  private static final Logger log = LoggerFactory.getLogger(LocalFeed.class);

  /**
   * The time allowed for the first connection to the proxy or the kernel. Until it has passed, a
   * missing connection does not count as a failure.
   */
  private static final Duration CONNECT_GRACE = Duration.ofSeconds(20);

  private static final SessionSource.SourceStatus DISCONNECTED =
      new SessionSource.SourceStatus(/* connected= */ false, 0, 0, List.of());

  private final MemberRuntime runtime;
  private final Feed feed;
  private final ClientChangeCounter clientChanges =
      new ClientChangeCounter(this::countChangesCausedByRequests);
  private final @Nullable Endpoint endpoint;

  /** Each feed has its own limit, so that one endpoint's errors cannot suppress another's. */
  private final RepeatedFailure internalErrors = new RepeatedFailure();

  private final @Nullable String openError;
  private final IngestQueueCounters counters;
  private final SinkWriteHealthTracker health;
  private final UnwrittenRecordEstimator backlog;
  private final FeedWriter writer;
  private final FeedReadiness readiness = new FeedReadiness(this);
  private final LocalChangeForwardingSwitch standby;
  private long comparedNanos;
  private final GracePeriod connecting = new GracePeriod(CONNECT_GRACE);
  private volatile boolean ingesting;
  private volatile long erasedIndex;
  private volatile boolean executesDeletions;
  private volatile Set<SessionKey> unerasedKeys = Set.of();

  /**
   * @param endpoint reads and writes the local proxy or kernel; null if it could not be opened
   * @param openError why {@code endpoint} could not be opened; null if it is open
   * @param timer enforces {@code writeTimeout}
   * @param writeTimeout the timeout of a write, including its time in the queue
   */
  LocalFeed(
      MemberRuntime runtime,
      Feed feed,
      @Nullable Endpoint endpoint,
      @Nullable String openError,
      NodeLoop timer,
      Duration writeTimeout,
      IngestQueueCounters counters) {
    this.runtime = runtime;
    this.standby = new LocalChangeForwardingSwitch(runtime, this);
    this.comparedNanos = runtime.nanoTime() - COMPATIBILITY_CHECK_INTERVAL.toNanos();
    connecting.restart(runtime.nanoTime());
    this.feed = feed;
    this.endpoint = endpoint;
    this.openError = openError;
    this.counters = counters;
    this.health = new SinkWriteHealthTracker(runtime, feed);
    this.backlog = new UnwrittenRecordEstimator(feed);

    this.writer = new FeedWriter(runtime, this, timer, writeTimeout);
  }

  public Feed feed() {
    return feed;
  }

  public boolean isOpen() {
    return endpoint != null;
  }

  public IngestQueueCounters counters() {
    return counters;
  }

  public FeedWriter writer() {
    return writer;
  }

  public SinkWriteHealthTracker health() {
    return health;
  }

  /**
   * Returns the failover readiness check for this farm or record kind on this host. Only the node
   * thread may run the check.
   */
  public FeedReadiness readiness() {
    return readiness;
  }

  UnwrittenRecordEstimator backlog() {
    return backlog;
  }

  public LocalChangeForwardingSwitch changeForwardingSwitch() {
    return standby;
  }

  /**
   * Runs a non-blocking query on the {@link Endpoint}, which accesses the local proxy or kernel.
   * Returns {@code fallback} if the endpoint is not open or the query throws an exception. The
   * exception is logged.
   */
  public <T> T queryEndpoint(Function<Endpoint, T> query, T fallback) {
    try {
      return endpoint == null ? fallback : query.apply(endpoint);
    } catch (RuntimeException | LinkageError e) {
      logInternalError(e);
      return fallback;
    }
  }

  /**
   * Runs a non-blocking action on the {@link Endpoint}, which accesses the local proxy or kernel.
   * Does nothing if the endpoint is not open. An exception is logged instead of thrown.
   */
  public void invokeEndpoint(Consumer<Endpoint> action) {
    boolean unused =
        endpointSatisfies(
            end -> {
              action.accept(end);
              return true;
            });
  }

  private boolean endpointSatisfies(Predicate<Endpoint> condition) {
    return queryEndpoint(condition::test, /* fallback= */ false);
  }

  /**
   * Returns the {@link Endpoint}. Exceptions from calls on it are not caught, so the caller must
   * handle them.
   *
   * @throws IOException if the endpoint could not be opened
   */
  Endpoint requireOpen() throws IOException {
    if (endpoint == null) {
      throw new IOException("replication of " + feed + " cannot be started on this host");
    }
    return endpoint;
  }

  void logInternalError(Throwable error) {
    long occurrences = internalErrors.toSay(runtime.nanoTime());
    if (occurrences > 0) {
      log.error(
          "{}: Internal error while reading or writing records ({} occurrences since the last"
              + " report).",
          feed,
          occurrences,
          error);
    }
  }

  /** See {@link Endpoint#correctIfProvisional}. */
  public Optional<SessionRecord> correctIfProvisional(SessionRecord record, TableView table) {
    return queryEndpoint(end -> end.correctIfProvisional(record, table), Optional.of(record));
  }

  /** Returns the endpoint if it is open and cooperates with other members, or null. */
  public @Nullable ClusterAwareEndpoint clusterAwareEndpoint() {
    return endpoint instanceof ClusterAwareEndpoint aware ? aware : null;
  }

  /** Returns whether the proxy serves clients on all members at once. */
  public boolean isActiveActive() {
    return endpointSatisfies(
        end -> end instanceof ActiveActiveEndpoint shared && shared.isActiveActive());
  }

  /** Returns a warning if the proxy or the kernel would reject the replicated records, or null. */
  @Nullable Warning incompatibilityWarning() {
    return queryEndpoint(Endpoint::unprepared, Optional.<Warning>empty()).orElse(null);
  }

  public Map<String, Boolean> optionalHostFeatures() {
    return queryEndpoint(Endpoint::optionalHostFeatures, Map.of());
  }

  /**
   * Clears obsolete warnings about writes. Also checks, at intervals, whether the local proxy or
   * kernel would reject any replicated records.
   */
  public void recheckHealth(TableView table, long nowNanos) {
    clearPartialWriteWarningIfObsolete(table, nowNanos);
    if (nowNanos - comparedNanos >= COMPATIBILITY_CHECK_INTERVAL.toNanos()) {
      comparedNanos = nowNanos;
      invokeEndpoint(end -> end.compare(table));
    }
  }

  public List<Warning> warnings() {
    if (!isOpen()) {
      return List.of(
          RecordWarning.FEED_REFUSED.createWarning(
              "Replication of " + feed + " cannot be started on this host: " + openError));
    }
    List<Warning> all = new ArrayList<>();
    Optional.ofNullable(health.failedOrPartialWriteWarning()).ifPresent(all::add);
    if (counters.hasDroppedOversizedChangeWithin(OVERSIZE_WARNING_DURATION, runtime.nanoTime())) {
      all.add(
          RecordWarning.UNFIT_CHANGES.createWarning(
              feed
                  + ": "
                  + counters.oversizedChangeCount()
                  + " changes were too large for a log entry and were not replicated."));
    }
    all.addAll(sourceStatus().warnings());
    for (Warning warning : queryEndpoint(end -> end.sink().warnings(), List.<Warning>of())) {
      if (!all.contains(warning)) {
        all.add(warning);
      }
    }
    Optional.ofNullable(incompatibilityWarning())
        .filter(each -> !all.contains(each))
        .ifPresent(all::add);
    return all;
  }

  public NodeStatus.FeedStatus status() {
    SessionSource.SourceStatus now = sourceStatus();
    return new NodeStatus.FeedStatus(
        feed,
        /* started= */ true,
        isIngesting() || isActiveActive(),
        now.connected(),
        now.events(),
        now.malformed(),
        Stream.concat(
                queryEndpoint(Endpoint::figures, List.<Figure>of()).stream(),
                standby.metrics().stream())
            .toList(),
        health.status());
  }

  // ---- Reading local changes ----

  /**
   * Starts passing local record changes to the given ingest queue. On failure, logs the error and
   * returns false.
   */
  boolean tryStartIngest(Intake intake) {
    try {
      standby.onIngestStarted();
      requireOpen().source().start(intake);
      ingesting = true;
    } catch (IOException | RuntimeException e) {
      log.error(
          "{}: This member could not start reading local changes, so they are not replicated.",
          feed,
          e);
      health.onWriteFailed(
          FeedWriter.WriteTrigger.STANDBY_SYNC,
          "the member could not start reading local changes: " + e);
      standby.onIngestStopped();
    }
    return ingesting;
  }

  /**
   * Stops replicating new local changes. Changes that are already queued are still proposed to the
   * Raft log.
   */
  void stopIngest() {
    if (ingesting) {
      ingesting = false;
      standby.onIngestStopped();
    }
  }

  /** Makes the source report again the local records that the replicated state lacks. */
  void resync() {
    log.info("{}: Comparing the local records with the replicated state again.", feed);
    invokeEndpoint(end -> end.source().resync());
  }

  /** Returns the log index up to which the purges and clears have run in this proxy or kernel. */
  public long erasedIndex() {
    return erasedIndex;
  }

  /**
   * @param failed the purged keys up to that index that could not be erased
   */
  public void setErasedIndex(long index, Set<SessionKey> failed) {
    unerasedKeys = failed;
    erasedIndex = index;
    executesDeletions = true;
  }

  /** Returns false until the replay of the log has ended, which needs a quorum. */
  public boolean executesDeletions() {
    return executesDeletions;
  }

  /** Returns whether the proxy may still have a purged or cleared version of the key's record. */
  public boolean isBeingErased(SessionKey key, TableView state) {
    return state.isOvertaken(key, erasedIndex) || unerasedKeys.contains(key);
  }

  public boolean isIngesting() {
    return ingesting;
  }

  /**
   * Returns whether the source can report local changes while this member is a follower; see {@link
   * SessionSource#canReportLocalChangesAsFollower}.
   */
  public boolean canReportChangesOnFollower() {
    return endpointSatisfies(end -> end.source().canReportLocalChangesAsFollower());
  }

  SessionSource.SourceStatus sourceStatus() {
    return queryEndpoint(end -> end.source().status(), DISCONNECTED);
  }

  boolean isConnectedToProxyOrKernel() {
    return sourceStatus().connected();
  }

  /**
   * Returns whether the local proxy or kernel table is known to be unreachable. Returns false while
   * the first connection attempt is still in progress, so that a slow start moves neither
   * leadership nor the VIP.
   */
  boolean isKnownToBeUnreachable() {
    SessionSource.SourceStatus now = sourceStatus();
    return !now.connected()
        && (!isOpen() || !now.warnings().isEmpty() || connecting.hasExpired(runtime.nanoTime()));
  }

  /**
   * Returns whether the proxy accepts writes but sends no session events; see {@link
   * SessionSource#isDeaf}.
   */
  boolean isProxyFailingToSendSessionEvents() {
    return endpointSatisfies(end -> end.source().isDeaf());
  }

  /** Returns the number of changes that clients have caused so far, or 0 if that is unknown. */
  long countChangesCausedByClients() {
    return clientChanges.count();
  }

  /** Sets whether changes are attributed to probes instead of clients. Thread-safe. */
  public void setBeingProbed(boolean probed) {
    clientChanges.setBeingProbed(probed);
  }

  private long countChangesCausedByRequests() {
    return queryEndpoint(end -> end.source().traffic(), 0L);
  }

  // ---- Records that belong in the proxy or kernel ----

  /**
   * Passes the changes of an applied log entry to the code that writes the proxy or the kernel, and
   * adds the new or updated records to the count of unwritten records.
   *
   * @param mutations the entry's changes; empty if any record may have changed
   */
  void onRecordsChanged(List<Mutation> mutations) {
    invokeEndpoint(end -> end.sink().changed(mutations));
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
    invokeEndpoint(end -> end.sink().setWriteRequestHandler(handler));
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
    return feed.covers(scope) || endpointSatisfies(end -> end.takesIn(scope));
  }

  public long countRecordsDestinedForThisSink(Map<Scope, Integer> recordCountsByFarmOrTable) {
    return Lists.sum(
        recordCountsByFarmOrTable.entrySet(),
        each -> acceptsRecordsFrom(each.getKey()) ? each.getValue() : 0);
  }

  /**
   * Returns the farms, tables or maps that another program has emptied on this host, as a firewall
   * reload does with kernel tables.
   *
   * <p>If there are any, this method also marks all records as unwritten.
   */
  public Set<Scope> pollExternallyFlushedScopes() {
    Set<Scope> emptied = queryEndpoint(end -> end.sink().emptied(), Set.of());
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
    return endpointSatisfies(end -> end.sink().isUnwritten());
  }

  /**
   * Returns a message that says how many replicated records may be missing from this host's proxy
   * or kernel. Returns null unless the last write failed or this member, as a new leader, is still
   * restoring its records.
   */
  @Nullable String describeMissingRecords(TableView table) {
    if (!health.isRestoringOrLastWriteFailed()) {
      return null;
    }
    long all = countRecordsDestinedForThisSink(table.counts());
    OptionalLong left = queryEndpoint(end -> end.sink().left(), OptionalLong.empty());
    String count = left.isPresent() ? left.getAsLong() + " of " + all : "up to " + all;
    return feed + " is missing " + count + " records";
  }

  /**
   * Clears the warning about an incomplete write once it is obsolete, for example because the proxy
   * has restarted or the affected records have expired.
   */
  private void clearPartialWriteWarningIfObsolete(TableView table, long nowNanos) {
    if (isProxyEmptyAfterRestart()) {
      health.resetToIdleIfInState(SinkState.PARTIAL);
    }
    health.clearObsoleteWriteFailures(
        table, nowNanos, report -> endpointSatisfies(end -> end.sink().isOver(report)));
  }
}
