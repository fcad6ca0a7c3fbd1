package io.ssyncd.haproxy.table;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.node.peer.PollingIntake;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Decides which local changes are replicated, and when. A new key, server or tag is offered at
 * once, counters once per interval, and a mere use after a share of the table's expiry time. On a
 * standby, the changes are forwarded to the leader. Thread-safe; no method blocks.
 */
public final class ChangePublisher {
  /** Beyond this many entries with deferred counters, further changes are offered at once. */
  static final int MAX_DEFERRED = 65_536;

  private final MemberRuntime runtime;
  public final AtomicLong liveUpdates = new AtomicLong();
  public final AtomicLong fullReads = new AtomicLong();

  private final HaproxyConfig config;
  private final Map<OpaqueKey, StickEntry> deferred = new HashMap<>();
  private long deferredUntilNanos;
  private long deferredOverflows;
  private volatile @Nullable Intake leader;
  private @Nullable StandbyIntake standby;

  /** A read forwards no entry from before this time. {@link #forwardFromOutage} does that. */
  private long standbySinceMs;

  /** When the previous daemon last replicated, if that is known. */
  private long outageBeganMs = StickEntry.UNKNOWN_TIME;

  private boolean readStartedAsLeader;

  /** Whether a whole read has run in this term, which has found what was lost on the standby. */
  private boolean verifiedAsLeader;

  /**
   * The last use of each record that is missing in HAProxy and whose deletion is not applied yet.
   * The ingest queue's limit bounds it.
   */
  private final Map<OpaqueKey, Long> pendingDeletions = new HashMap<>();

  /** The queue that has the {@link #pendingDeletions}. It outlives a pause of the replication. */
  private @Nullable Intake lastLeader;

  public ChangePublisher(MemberRuntime runtime, HaproxyConfig config) {
    this.runtime = runtime;
    this.config = config;
  }

  /** Selects the receiver of changes. At most one of the two may be non-null. */
  public synchronized void switchTo(
      @Nullable Intake newLeader, @Nullable StandbyIntake newStandby, long sinceMs) {
    flushDeferred();
    leader = newLeader;
    standby = newStandby;
    outageBeganMs = newStandby != null && sinceMs < standbySinceMs ? sinceMs : outageBeganMs;
    standbySinceMs = Math.max(standbySinceMs, sinceMs);
    readStartedAsLeader = false;
    verifiedAsLeader = false;
    if (newLeader != null && !newLeader.equals(lastLeader)) {
      pendingDeletions.clear();
      lastLeader = newLeader;
    }
  }

  public boolean isIngesting() {
    return leader != null;
  }

  /** See {@link PollingIntake#permittedPauseNanos}. */
  public long permittedPauseNanos() {
    return leader instanceof PollingIntake intake ? intake.permittedPauseNanos() : 0;
  }

  /** Returns the replicated state, or null while the source is stopped. */
  public synchronized @Nullable TableView state() {
    Intake intake = leader;
    return intake != null ? intake.table() : standby == null ? null : standby.replicatedState();
  }

  /**
   * Handles a client's use of an entry.
   *
   * @param before the previous local version, which may be queued but not committed yet
   * @param turnover of the entry's table
   */
  public synchronized void onUsed(
      StickEntry entry, @Nullable StickEntry before, Turnover turnover) {
    TableView state = state();
    if (state == null) {
      return;
    }
    if (before == null && entry.layout().storesServer) {
      put(entry);
      return;
    }
    StickEntry replicated = StickEntryCodec.decode(state.get(entry.key()), entry.layout());
    if (replicated != null && !entry.layout().accepts(replicated)) {
      // A table that has lost its stick rule must not erase the servers from the cluster.
      return;
    }
    if (before == null || replicated == null || !replicated.layout().equals(entry.layout())) {
      put(entry);
      return;
    }
    StickEntry.Difference difference =
        Collections.max(List.of(entry.differenceFrom(before), entry.differenceFrom(replicated)));
    if (difference == StickEntry.Difference.SERVER_OR_TAG
        || config.needsRefresh(entry, replicated)
        || entry.usedMs() - replicated.usedMs() > turnover.maxUnreplicatedMs(entry.usedMs())) {
      put(entry);
    } else if (difference != StickEntry.Difference.NONE) {
      defer(entry);
    }
  }

  public synchronized void onReadStarted() {
    fullReads.incrementAndGet();
    readStartedAsLeader = isIngesting();
  }

  public synchronized void onReadCompleted() {
    verifiedAsLeader |= readStartedAsLeader;
  }

  public synchronized boolean isVerifiedAsLeader() {
    return verifiedAsLeader;
  }

  /** Handles an entry of a full read, and returns whether the leader must overwrite it. */
  public synchronized boolean onRead(LocalEntry local, boolean mayHaveBeenWithheld) {
    TableView state = state();
    StickEntry entry = local.entry();
    boolean ingesting = isIngesting();
    boolean newOnStandby =
        (local.origin() == LocalEntry.Origin.READ || (mayHaveBeenWithheld && local.isLive()))
            && entry.usedMs() >= standbySinceMs;
    if (state == null || !(ingesting || newOnStandby) || deferred.containsKey(entry.key())) {
      return false;
    }
    return publishUnlessOutdated(local, state);
  }

  /**
   * Forwards what clients did with an entry before this standby had caught up.
   *
   * @return false if the cluster lacks the entry, and this member may have missed its deletion
   */
  public synchronized boolean forwardFromOutage(LocalEntry local, TableView state) {
    StickEntry entry = local.entry();
    if (standby == null
        || local.isWrittenBySsyncd()
        || !local.isErasable()
        || local.isEvictedFrom(state)
        || entry.isExpiredAt(config.nowMs())) {
      return true;
    }
    if (state.get(entry.key()) == null) {
      long usedMs = local.wasUsedAtUnknownTime() ? outageBeganMs : entry.usedMs();
      if (usedMs < standbySinceMs
          && usedMs <= state.deletionsKnownSinceMs().orElse(Long.MAX_VALUE)) {
        return false;
      }
      if (!local.hasTime() && local.hasTrustedServer() && !local.isStaleCopy(state)) {
        // With the current time, it would count as a use without the VIP.
        put(entry.withUsedMs(standbySinceMs));
        return true;
      }
    }
    publishUnlessOutdated(local, state);
    return true;
  }

  /** Returns whether the entry is outdated, so that a write must replace or erase it. */
  private boolean publishUnlessOutdated(LocalEntry local, TableView state) {
    StickEntry entry = local.entry();
    boolean ingesting = isIngesting();
    StickEntry replicated = StickEntryCodec.decode(state.get(entry.key()), entry.layout());
    if (replicated == null) {
      if (local.isStaleCopy(state)) {
        return local.mustBeErased(state, ingesting);
      }
      if (local.origin() == LocalEntry.Origin.SUSPECT) {
        // The previous process's version is still being committed.
        return ingesting;
      }
      put(entry);
    } else if (entry.layout().accepts(replicated)) {
      StickEntry expected = replicated.convertTo(entry.layout(), entry);
      boolean same = entry.hasSameDataAs(expected);
      if (local.supersedes(expected, ingesting)
          && (!same || config.needsRefresh(entry, expected))) {
        put(entry);
      } else if (!same) {
        return true;
      } else if (ingesting
          && !replicated.layout().equals(entry.layout())
          && entry.layout().describeDataLoss(replicated.layout()).isEmpty()) {
        // Records take on the leader's layout, with which the standbys compare their own.
        put(expected);
      }
    }
    return false;
  }

  /**
   * Returns whether the disappearance of an entry counts as a deletion. It does not in the first
   * read of a new leader, because the entry may have been lost while this member was a standby.
   */
  public synchronized boolean mayDelete(LocalEntry missing) {
    Intake intake = leader;
    if (intake == null || !verifiedAsLeader || missing.origin() == LocalEntry.Origin.SENT) {
      return false;
    }
    SessionRecord replicated = intake.table().get(missing.entry().key());
    return replicated == null
        || !missing.hasTime()
        || replicated.usedMs() <= missing.entry().usedMs() + LocalEntry.TIME_TOLERANCE_MS;
  }

  /** Deletes an entry that HAProxy has lost, and returns whether the deletion was queued. */
  public synchronized boolean deleteMissing(OpaqueKey key) {
    TableView state = state();
    SessionRecord record = state == null ? null : state.get(key);
    boolean queued = delete(key);
    if (queued && record != null) {
      pendingDeletions.put(key, record.usedMs());
    }
    return queued;
  }

  /**
   * Drops the record of an entry that this leader's HAProxy has evicted, so that it cannot outlast
   * a later {@code clear table}. If the queue is full, new keys displace the record instead.
   */
  public synchronized void onEvicted(LocalEntry evicted) {
    Intake intake = leader;
    OpaqueKey key = evicted.entry().key();
    if (intake != null && intake.table().get(key) != null && mayDelete(evicted)) {
      deferred.remove(key);
      boolean unused = intake.offer(new Mutation.Delete(key, /* evicted= */ true));
    }
  }

  /** Returns whether a write must skip the record, because this leader is deleting it. */
  public synchronized boolean isBeingDeleted(SessionKey key) {
    Long usedMs = pendingDeletions.isEmpty() ? null : pendingDeletions.get(key);
    if (usedMs == null) {
      return false;
    }
    // A forwarded version may have replaced the record.
    SessionRecord record = lastLeader == null ? null : lastLeader.table().get(key);
    return record == null || record.usedMs() == usedMs;
  }

  /**
   * Returns whether the term has ended before all deletions were committed. Only a full write
   * restores those entries, because the mirror has dropped them and no read would miss them.
   */
  public synchronized boolean hasAbandonedDeletions() {
    return !pendingDeletions.isEmpty()
        && leader == null
        && (!(lastLeader instanceof PollingIntake queue) || queue.isClosed());
  }

  /** Forgets the abandoned deletions, and returns whether there were any. */
  public synchronized boolean clearAbandonedDeletions() {
    boolean abandoned = hasAbandonedDeletions();
    if (abandoned) {
      pendingDeletions.clear();
    }
    return abandoned;
  }

  /** Forgets the pending deletions that were applied or overtaken. */
  public synchronized void prunePendingDeletions() {
    TableView state = lastLeader == null ? null : lastLeader.table();
    pendingDeletions
        .entrySet()
        .removeIf(
            pending -> {
              SessionRecord record = state == null ? null : state.get(pending.getKey());
              return record == null || record.usedMs() != pending.getValue();
            });
  }

  /** Returns whether the deletion was queued. */
  public synchronized boolean delete(OpaqueKey key) {
    deferred.remove(key);
    Intake intake = leader;
    return intake != null && intake.offer(new Mutation.Delete(key));
  }

  public synchronized void put(StickEntry entry) {
    discardDeferred(entry.key());
    offer(entry.usedMs() == StickEntry.UNKNOWN_TIME ? entry.withUsedMs(config.nowMs()) : entry);
  }

  private void offer(StickEntry entry) {
    if (entry.hasUnknownServer()) {
      // A later read supplies the name; see UnknownServerRecovery.
      return;
    }
    if (!pendingDeletions.isEmpty()) {
      pendingDeletions.remove(entry.key());
    }
    Intake intake = leader;
    if (intake != null) {
      // After an overflow, the node requests a resync, which finds the dropped change.
      boolean unused = intake.offer(new Mutation.Put(StickEntryCodec.encode(entry)));
    } else if (standby != null) {
      standby.offer(StickEntryCodec.encode(entry));
    }
  }

  private void defer(StickEntry entry) {
    if (deferred.isEmpty()) {
      deferredUntilNanos = runtime.nanoTime() + config.interval().toNanos();
    }
    if (deferred.size() < MAX_DEFERRED || deferred.containsKey(entry.key())) {
      deferred.put(entry.key(), entry);
    } else {
      deferredOverflows++;
      offer(entry);
    }
  }

  /** Drops a deferred change that a write or a purge has made obsolete. */
  public synchronized void discardDeferred(OpaqueKey key) {
    if (!deferred.isEmpty()) {
      deferred.remove(key);
    }
  }

  /**
   * Offers the deferred changes if they are due, and returns the nanoseconds until the next are.
   */
  public synchronized long flushDeferredIfDue(long nowNanos) {
    if (!deferred.isEmpty() && nowNanos - deferredUntilNanos >= 0) {
      flushDeferred();
    }
    return deferred.isEmpty() ? Long.MAX_VALUE : deferredUntilNanos - nowNanos;
  }

  public synchronized void flushDeferred() {
    TableView state = state();
    for (StickEntry entry : deferred.values()) {
      // An operator may have purged the entry since its counters changed.
      if (state != null && !new LocalEntry(entry, LocalEntry.Origin.LIVE).isStaleCopy(state)) {
        offer(entry);
      }
    }
    deferred.clear();
  }

  public synchronized NodeStatus.QueueStatus queueStatus() {
    return new NodeStatus.QueueStatus(
        "haproxy counters", deferred.size(), MAX_DEFERRED, deferredOverflows);
  }
}
