package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes records to the leader's own proxy or kernel after standbys have created them and forwarded
 * them to the leader. Runs on the leader, even while the replication of the leader's local changes
 * is paused.
 *
 * <p>One write runs at a time, and is followed by a pause as long as the write took. An instance
 * lasts for one leader term and is confined to the node thread.
 */
final class ForwardedRecordWriter {
  private static final Logger log = LoggerFactory.getLogger(ForwardedRecordWriter.class);

  private static final Duration THROTTLE_POLL = Duration.ofSeconds(1);

  private final MemberRuntime runtime;
  private final LocalFeed local;
  private final ForwardedSessionWriteThrottle throttle;
  private final LeaderTerm leaderTerm;
  private final TableView table;
  private final NodeLoop loop;
  private final Backoff retry;
  private final BooleanSupplier initialWriteDone;

  private Set<SessionKey> pending = new HashSet<>();
  private int recordsInFlight;
  private boolean busy;
  private boolean failing;
  private boolean pollScheduled;

  /**
   * @param table the replicated state, with timestamps converted to this host's clock
   * @param initialWriteDone whether this member, as the new leader, has finished restoring all
   *     replicated records to this proxy or these kernel tables
   */
  ForwardedRecordWriter(
      MemberRuntime runtime,
      LocalFeed local,
      LeaderTerm leaderTerm,
      TableView table,
      NodeLoop loop,
      Backoff retry,
      BooleanSupplier initialWriteDone) {
    this.runtime = runtime;
    this.local = local;
    this.throttle =
        new ForwardedSessionWriteThrottle(local.countChangesCausedByClients(), runtime.nanoTime());
    this.leaderTerm = leaderTerm;
    this.table = table;
    this.loop = loop;
    this.retry = retry;
    this.initialWriteDone = initialWriteDone;
    local.changeForwardingSwitch().setUnwrittenRecordCountSupplier(this::countUnwrittenRecords);
  }

  /**
   * Returns the number of forwarded records that are not yet written to the proxy or the kernel. If
   * this number stays above 0, the leader reports that it is catching up.
   *
   * <p>Returns 0 while writes are postponed to protect a busy Pound; see {@link
   * ForwardedSessionWriteThrottle}. Otherwise a healthy leader would appear to be catching up
   * forever, because the sessions of health checks on the standbys keep refilling the queue.
   */
  private long countUnwrittenRecords() {
    return leaderTerm.hasEnded() || pollScheduled ? 0 : pending.size() + recordsInFlight;
  }

  /**
   * Returns whether the queue is full, so that the leader must reject further forwarded records
   * until some are written.
   */
  boolean isFull() {
    return pending.size() >= FeedIntake.MAX_KEYS;
  }

  /**
   * Queues those of the given records that belong in this writer's proxy or kernel tables, and
   * starts a write if possible.
   */
  void queueForwardedRecords(List<SessionRecord> forwardedRecords) {
    for (SessionRecord record : forwardedRecords) {
      if (local.acceptsRecordsFrom(record.key().scope())) {
        pending.add(record.key());
      }
    }
    startWriteIfPending();
  }

  /**
   * Starts a write of the queued records. Does nothing while another such write is running, or
   * until this leader has restored all replicated records. If writes are throttled, tries again
   * later.
   */
  void startWriteIfPending() {
    if (busy || pending.isEmpty() || !initialWriteDone.getAsBoolean()) {
      return;
    }
    if (isThrottled()) {
      if (!pollScheduled) {
        pollScheduled = true;
        NodeLoop.Timer unused = loop.schedule(THROTTLE_POLL, this::retryThrottledWrite);
      }
      return;
    }
    busy = true;
    Set<SessionKey> keys = pending;
    recordsInFlight = keys.size();
    pending = new HashSet<>();
    var unused =
        local
            .writer()
            .submit(end -> writeAndMeasureDuration(end, keys))
            .whenComplete((took, error) -> loop.execute(() -> onWriteEnded(keys, took, error)));
  }

  /**
   * Returns whether the next write of forwarded sessions must wait because the proxy is busy.
   * Waiting loses nothing, because the sessions are already committed and stay queued. A full queue
   * is never throttled, because the leader rejects further forwarded records until some are
   * written.
   */
  private boolean isThrottled() {
    return local.feed().kind().isProxy()
        && !local.changeForwardingSwitch().isVipLocationKnown()
        && !isFull()
        && !throttle.mayWriteNow(local.countChangesCausedByClients(), runtime.nanoTime());
  }

  private void retryThrottledWrite() {
    pollScheduled = false;
    startWriteIfPending();
  }

  /** Writes the records with the given keys and returns how long the write took. */
  private Duration writeAndMeasureDuration(Endpoint endpoint, Set<SessionKey> keys)
      throws IOException, InterruptedException {
    long began = runtime.nanoTime();
    try {
      endpoint
          .sink()
          .writeForwardedRecords(createWriteOrder(keys), lookUpReplicatedRecords(keys, endpoint));
    } catch (FencedException e) {
      throw new IOException(e.getMessage(), e);
    }
    return Duration.ofNanos(runtime.nanoTime() - began);
  }

  private WriteOrder createWriteOrder(Set<SessionKey> keys) {
    Set<Scope> scopes = keys.stream().map(SessionKey::scope).collect(Collectors.toSet());
    return WriteOrder.ofStandbySyncToLiveProxy(table, scopes, leaderTerm);
  }

  /**
   * Returns the current replicated records with the given keys. Called just before a write, so that
   * records deleted since they were queued are left out.
   */
  private List<SessionRecord> lookUpReplicatedRecords(
      Set<SessionKey> keys, HostRecords keyAliasLookup) {
    return keys.stream()
        .map(key -> findRecordByKeyOrAlias(key, keyAliasLookup))
        .filter(Objects::nonNull)
        .toList();
  }

  /**
   * Returns the replicated record for a queued key, or null if there is none.
   *
   * <p>The leader may meanwhile have converted the key to its other format, which identifies the
   * Pound service by a stable ID instead of by its position in pound.cfg. Both formats are
   * therefore looked up. A conversion adds the new key before it deletes the old one, so one of the
   * two lookups finds the record.
   */
  private @Nullable SessionRecord findRecordByKeyOrAlias(
      SessionKey key, HostRecords keyAliasLookup) {
    SessionRecord record = table.get(key);
    return record != null ? record : keyAliasLookup.other(key, table);
  }

  private void onWriteEnded(
      Set<SessionKey> keys, @Nullable Duration writeDuration, @Nullable Throwable error) {
    recordsInFlight = 0;
    if (writeDuration == null) {
      pending.addAll(keys);
    } else {
      retry.reset();
    }
    if (error != null && !failing && !leaderTerm.hasEnded()) {
      log.warn(
          "{}: {} sessions received from a standby could not be written to the proxy. The write"
              + " will be retried. Cause: {}",
          local.feed(),
          keys.size(),
          FailureCause.messageOf(FailureCause.unwrap(error)));
    }
    failing = error != null;
    NodeLoop.Timer unused =
        loop.schedule(
            writeDuration == null ? retry.nextDelay() : writeDuration,
            () -> {
              busy = false;
              startWriteIfPending();
            });
  }
}
