package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.FollowedSinks;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.base.Task;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The standby sync state of one farm or record kind: what has changed since the last write, and
 * when the next write is due. The apply thread records changes, any thread may read the status, and
 * the node thread does the rest.
 */
final class FollowedFeed {
  /** If more tables or maps than this have changed, the next write covers all of them. */
  private static final int MOST_SCOPES = 256;

  /** How often all kernel tables are compared, to detect changes made by other programs. */
  private static final Duration WHOLE_EVERY = Duration.ofMinutes(1);

  private final LocalFeed local;
  private final Backoff retry;

  private final Set<Scope> changed = new TreeSet<>();
  private boolean all = true;

  /**
   * The number of log entries that changed these records. Starts at 1, so that the sink counts as
   * outdated until the first write.
   */
  private long entries = 1;

  private long written;

  /**
   * The time since which a complete refill of the sink has been pending; null once it has finished.
   */
  private @Nullable Long fillingSince = System.nanoTime();

  /**
   * Whether a growing backlog may start the next write before the configured interval has passed.
   */
  private boolean mayHurry;

  private long takenAt;

  private long dueNanos = System.nanoTime();
  private long wholeNanos = System.nanoTime();
  private long writes;
  private long records;
  private volatile @Nullable String paused;
  private volatile @Nullable Task<?> write;

  /** The last observed count of client events, and the time at which that count last changed. */
  private long traffic;

  private @Nullable Long trafficNanos;

  /**
   * Creates the state for a sink that needs a full sync.
   *
   * @param retry the backoff after failed writes
   */
  FollowedFeed(LocalFeed local, Backoff retry) {
    this.local = local;
    this.retry = retry;
  }

  Feed feed() {
    return local.feed();
  }

  LocalFeed local() {
    return local;
  }

  /**
   * Records that a log entry changed the given farms, tables or maps. An empty set means all of
   * them.
   */
  synchronized void changed(Set<Scope> scopes) {
    entries++;
    all |= scopes.isEmpty();
    again(scopes);
  }

  /**
   * Records that the given farms, tables or maps lost their local contents and must be rewritten.
   */
  synchronized void emptied(Set<Scope> scopes, long nowNanos) {
    if (!scopes.isEmpty()) {
      entries +=
          entries == written
              ? 1
              : 0; // The emptied sink now has a non-zero lag and needs a complete refill.
      fillingSince = fillingSince == null ? Long.valueOf(nowNanos) : fillingSince;
      again(scopes);
    }
  }

  private void again(Set<Scope> scopes) {
    changed.addAll(scopes);
    all |= changed.size() > MOST_SCOPES;
    if (all) {
      changed.clear();
    }
  }

  /** Returns the number of log entries whose changes have not been written to the sink. */
  synchronized long lag() {
    return entries - written;
  }

  /** Returns whether changes are pending and the next write may start now. */
  synchronized boolean isDue(long nowNanos) {
    // Skip the periodic full comparison for Pound, because each one needs an expensive session
    // dump.
    all |= nowNanos - wholeNanos >= WHOLE_EVERY.toNanos() && !feed().kind().isProxy();
    boolean due = nowNanos - dueNanos >= 0 || (mayHurry && local.backlog().isGrowingLarge());
    return write == null && due && (all || !changed.isEmpty());
  }

  /** Starts a write of the pending changes and resets the set of pending changes. */
  Task<List<ScopeReport>> write(TableView table, WriteOrder.Fence fence, boolean serving) {
    Set<Scope> scopes;
    synchronized (this) {
      scopes = all ? Set.of() : Set.copyOf(changed);
      takenAt = entries;
      changed.clear();
      all = false;
    }
    wholeNanos = scopes.isEmpty() ? System.nanoTime() : wholeNanos;
    WriteOrder order =
        serving
            ? WriteOrder.ofServing(table, scopes, fence)
            : WriteOrder.ofStandbySync(table, scopes, fence);
    Task<List<ScopeReport>> now = local.writer().write(order, FeedWriter.Purpose.STANDBY_SYNC);
    write = now;
    return now;
  }

  /** Cancels the running write, if any. Thread-safe. */
  void stop() {
    Task<?> now = write;
    if (now != null) {
      now.stop();
    }
  }

  /**
   * Records the end of a write and schedules the next one.
   *
   * @param reports null if the write failed or was cancelled, which forces a full sync
   * @param pause the delay before the next write after a success
   */
  synchronized void ended(@Nullable List<ScopeReport> reports, Duration pause) {
    write = null;
    if (reports == null) {
      all = true;
    } else {
      // Keep reporting a lag while the sink is missing records that it refused.
      written = local.health().missing() == null ? takenAt : written;
      fillingSince = null;
      writes++;
      records += reports.stream().mapToLong(each -> each.applied() + each.removed()).sum();
      retry.reset();
    }
    mayHurry = reports != null && pause.compareTo(Readiness.MAX_DELAY) <= 0;
    dueNanos = System.nanoTime() + (reports == null ? retry.next() : pause).toNanos();
  }

  /** Updates the count of client events and returns whether it changed within the given window. */
  boolean busy(long seen, long nowNanos, Duration lately) {
    if (trafficNanos == null || seen != traffic) {
      // Ignore client events from before this member became a follower.
      boolean first = trafficNanos == null;
      trafficNanos = first ? nowNanos - lately.toNanos() : nowNanos;
      traffic = seen;
    }
    return nowNanos - trafficNanos < lately.toNanos();
  }

  /**
   * Returns whether a complete refill of the sink has been pending for longer than the given time.
   */
  synchronized boolean isFilling(long nowNanos, Duration longer) {
    return fillingSince != null && nowNanos - fillingSince > longer.toNanos();
  }

  /** Sets the reason why standby sync is paused, or null if it is running. */
  void paused(@Nullable String why) {
    paused = why;
  }

  /** Returns the standby sync status for display. Thread-safe. */
  synchronized FollowedSinks.Sink status() {
    return new FollowedSinks.Sink(local.feed(), lag(), writes, records, paused);
  }
}
