package io.ssyncd.node.feed;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.Figure;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Manages this host's replication of one feed. A feed is a Pound farm, all xt_recent tables or all
 * nftables maps. An instance exists on both leaders and followers. This class combines the status
 * and the warnings of its components:
 *
 * <ul>
 *   <li>{@link FeedSource} starts and stops the ingest of local changes on the node thread.
 *   <li>{@link FeedWriter} performs all writes to Pound or the kernel, on its own thread.
 *   <li>{@link FeedSink} reports which records are missing from Pound or the kernel.
 * </ul>
 *
 * <p>Thread-safe unless a method states otherwise. No method blocks.
 */
public final class LocalFeed {
  /**
   * The interval between checks of whether Pound or the kernel would reject any replicated records.
   */
  private static final Duration COMPATIBILITY_CHECK_INTERVAL = Duration.ofSeconds(10);

  /** How long the warning about changes that were too large to replicate stays active. */
  private static final Duration OVERSIZE_WARNING_DURATION = Duration.ofHours(1);

  private final Feed feed;
  private final ExceptionCatchingEndpoint endpoint;
  private final @Nullable String openError;
  private final IngestQueueCounters counters;
  private final SinkWriteHealthTracker health;
  private final UnwrittenRecordEstimator backlog;
  private final FeedSource source;
  private final FeedSink sink;
  private final FeedWriter writer;
  private final FeedReadiness readiness = new FeedReadiness(this);
  private final LocalChangeForwardingSwitch standby = new LocalChangeForwardingSwitch(this);
  private long comparedNanos = System.nanoTime() - COMPATIBILITY_CHECK_INTERVAL.toNanos();

  /**
   * @param endpoint reads and writes the local Pound or kernel; null if it could not be opened
   * @param openError why {@code endpoint} could not be opened; null if it is open
   * @param timer enforces {@code writeTimeout}
   * @param writeTimeout the timeout of a write, including its time in the queue
   */
  LocalFeed(
      Feed feed,
      @Nullable Endpoint endpoint,
      @Nullable String openError,
      NodeLoop timer,
      Duration writeTimeout,
      IngestQueueCounters counters) {
    this.feed = feed;
    this.endpoint = new ExceptionCatchingEndpoint(feed, endpoint);
    this.openError = openError;
    this.counters = counters;
    this.health = new SinkWriteHealthTracker(feed);
    this.backlog = new UnwrittenRecordEstimator(feed);
    this.source = new FeedSource(feed, this.endpoint, standby, health);
    this.sink = new FeedSink(feed, this.endpoint, health, backlog);
    this.writer = new FeedWriter(feed, this.endpoint, sink, health, backlog, timer, writeTimeout);
  }

  public Feed feed() {
    return feed;
  }

  /** Returns whether access to the local Pound or kernel tables was opened successfully. */
  public boolean isOpen() {
    return endpoint.isOpen();
  }

  public IngestQueueCounters counters() {
    return counters;
  }

  public FeedSource source() {
    return source;
  }

  public FeedSink sink() {
    return sink;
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
   * Runs a non-blocking query on the {@link Endpoint}, which accesses the local Pound or kernel.
   * Returns {@code fallback} if the endpoint is not open or the query throws an exception. The
   * exception is logged.
   */
  public <T> T queryEndpoint(Function<Endpoint, T> query, T fallback) {
    return endpoint.queryOrFallback(query, fallback);
  }

  /**
   * Runs a non-blocking action on the {@link Endpoint}, which accesses the local Pound or kernel.
   * Does nothing if the endpoint is not open. An exception is logged instead of thrown.
   */
  public void invokeEndpoint(Consumer<Endpoint> action) {
    endpoint.runIfOpen(action);
  }

  /** Returns the endpoint if it is open and cooperates with other members, or null. */
  public @Nullable ClusterAwareEndpoint clusterAwareEndpoint() {
    return queryEndpoint(Optional::of, Optional.<Endpoint>empty()).orElse(null)
            instanceof ClusterAwareEndpoint aware
        ? aware
        : null;
  }

  /** Returns a warning if Pound or the kernel would reject the replicated records, or null. */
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
    sink.clearPartialWriteWarningIfObsolete(table, nowNanos);
    if (nowNanos - comparedNanos >= COMPATIBILITY_CHECK_INTERVAL.toNanos()) {
      comparedNanos = nowNanos;
      invokeEndpoint(end -> end.compare(table));
    }
  }

  /**
   * Returns the current warnings about reading and writing the records of this farm or record kind
   * on this host.
   */
  public List<Warning> warnings() {
    if (!endpoint.isOpen()) {
      return List.of(
          RecordWarning.FEED_REFUSED.createWarning(
              "Replication of " + feed + " cannot be started on this host: " + openError));
    }
    List<Warning> all = new ArrayList<>();
    Stream.ofNullable(health.failedOrPartialWriteWarning()).forEach(all::add);
    if (counters.hasDroppedOversizedChangeWithin(OVERSIZE_WARNING_DURATION, System.nanoTime())) {
      all.add(
          RecordWarning.UNFIT_CHANGES.createWarning(
              feed
                  + ": "
                  + counters.oversizedChangeCount()
                  + " changes were too large for a log entry and were not replicated."));
    }
    all.addAll(source.status().warnings());
    Stream.concat(
            queryEndpoint(end -> end.sink().warnings(), List.<Warning>of()).stream(),
            Stream.ofNullable(incompatibilityWarning()))
        .filter(warning -> !all.contains(warning))
        .forEach(all::add);
    return all;
  }

  public NodeStatus.FeedStatus status() {
    SessionSource.SourceStatus now = source.status();
    return new NodeStatus.FeedStatus(
        feed,
        /* started= */ true,
        source.isIngesting(),
        now.connected(),
        now.events(),
        now.malformed(),
        queryEndpoint(end -> end.source().notAdopted(), 0L),
        Stream.concat(
                queryEndpoint(Endpoint::figures, List.<Figure>of()).stream(),
                standby.metrics().stream())
            .toList(),
        health.status());
  }
}
