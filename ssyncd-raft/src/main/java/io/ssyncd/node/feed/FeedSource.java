package io.ssyncd.node.feed;

import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.session.Feed;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and stops the replication of changes from one local Pound proxy or group of kernel tables
 * (the source), and reports the source's state.
 *
 * <p>Only the node thread starts and stops the source. The queries are safe on any thread and never
 * block.
 */
public final class FeedSource {
  private static final Logger log = LoggerFactory.getLogger(LocalFeed.class);

  /**
   * The time allowed for the first connection to Pound or the kernel. Until it has passed, a
   * missing connection does not count as a failure.
   */
  private static final Duration CONNECT_GRACE = Duration.ofSeconds(20);

  private static final SessionSource.SourceStatus DISCONNECTED =
      new SessionSource.SourceStatus(/* connected= */ false, 0, 0, List.of());

  private final Feed feed;
  private final ExceptionCatchingEndpoint endpoint;
  private final LocalChangeForwardingSwitch standby;
  private final SinkWriteHealthTracker health;
  private final long openedNanos = System.nanoTime();
  private volatile boolean ingesting;

  FeedSource(
      Feed feed,
      ExceptionCatchingEndpoint endpoint,
      LocalChangeForwardingSwitch standby,
      SinkWriteHealthTracker health) {
    this.feed = feed;
    this.endpoint = endpoint;
    this.standby = standby;
    this.health = health;
  }

  /**
   * Starts passing local record changes to the given ingest queue. On failure, logs the error and
   * returns false.
   */
  boolean tryStartIngest(Intake intake) {
    try {
      standby.onIngestStarted();
      endpoint.requireOpen().source().start(intake);
      ingesting = true;
    } catch (IOException | RuntimeException e) {
      log.error(
          "{}: This member could not start reading local changes, so they are not replicated.",
          feed,
          e);
      health.onWriteFailed(this, "the member could not start reading local changes: " + e);
      stop();
    }
    return ingesting;
  }

  /**
   * Stops replicating new local changes. Changes that are already queued are still proposed to the
   * Raft log.
   */
  void stop() {
    ingesting = false;
    standby.onIngestStopped();
  }

  /** Makes the source report again the local records that the replicated state lacks. */
  void resync() {
    log.info("{}: Comparing the local records with the replicated state again.", feed);
    endpoint.runIfOpen(end -> end.source().resync());
  }

  public boolean isIngesting() {
    return ingesting;
  }

  /**
   * Returns whether the source can report local changes while this member is a follower; see {@link
   * SessionSource#canReportLocalChangesAsFollower}.
   */
  public boolean canReportChangesOnFollower() {
    return endpoint.endpointSatisfies(end -> end.source().canReportLocalChangesAsFollower());
  }

  SessionSource.SourceStatus status() {
    return endpoint.queryOrFallback(end -> end.source().status(), DISCONNECTED);
  }

  boolean isConnectedToProxyOrKernel() {
    return status().connected();
  }

  /**
   * Returns whether the local proxy or kernel table is known to be unreachable. Returns false while
   * the first connection attempt is still in progress, so that a slow start moves neither
   * leadership nor the VIP.
   */
  boolean isKnownToBeUnreachable() {
    SessionSource.SourceStatus now = status();
    return !now.connected()
        && (!endpoint.isOpen()
            || !now.warnings().isEmpty()
            || System.nanoTime() - openedNanos >= CONNECT_GRACE.toNanos());
  }

  /**
   * Returns whether the proxy accepts writes but sends no session events; see {@link
   * SessionSource#isDeaf}.
   */
  boolean isProxyFailingToSendSessionEvents() {
    return endpoint.endpointSatisfies(end -> end.source().isDeaf());
  }

  /**
   * Returns the number of record changes seen in the local Pound or kernel, including changes that
   * no client caused.
   */
  long totalRecordChangeCount() {
    return status().events();
  }

  /** Returns the number of changes that clients have caused so far, or 0 if that is unknown. */
  long countChangesCausedByClients() {
    return endpoint.queryOrFallback(end -> end.source().traffic(), 0L);
  }
}
