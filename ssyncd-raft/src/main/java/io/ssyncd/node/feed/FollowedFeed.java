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
 * A feed whose sink is kept current while another node leads: what has changed since it was last
 * written, and when it may be again. What changes is noted by the thread that applies entries; what
 * is not for anybody belongs to the node's.
 */
final class FollowedFeed {
  /** More scopes than these are not told apart. */
  private static final int MOST_SCOPES = 256;

  /** So often everything is looked at, whatever changed: for what others did to the tables. */
  private static final Duration WHOLE_EVERY = Duration.ofMinutes(1);

  private final LocalFeed local;
  private final Backoff retry;

  private final Set<Scope> changed = new TreeSet<>();
  private boolean all = true;

  /** One more than there were: a sink that was not looked at yet is not current. */
  private long entries = 1;

  private long written;

  /** Since when it has had to be written from the beginning; null once it was. */
  private @Nullable Long fillingSince = System.nanoTime();

  /** Whether a growing backlog may end the current pause early. */
  private boolean mayHurry;

  private long takenAt;

  private long dueNanos = System.nanoTime();
  private long wholeNanos = System.nanoTime();
  private long writes;
  private long records;
  private volatile @Nullable String paused;
  private volatile @Nullable Task<?> write;

  /** The traffic that its source had seen, and when that last rose. */
  private long traffic;

  private @Nullable Long trafficNanos;

  /**
   * A feed of which everything is still to be written.
   *
   * @param retry pauses after writes that failed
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

  // ---- what changes ----

  /** An entry changed these scopes of the feed; all of them if empty. */
  synchronized void changed(Set<Scope> scopes) {
    entries++;
    all |= scopes.isEmpty();
    again(scopes);
  }

  /** These have nothing any more, though no entry changed them. */
  synchronized void emptied(Set<Scope> scopes, long nowNanos) {
    if (!scopes.isEmpty()) {
      entries += entries == written ? 1 : 0; // it is not current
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

  /** How many entries of the log changed the feed and are not in its sink. */
  synchronized long lag() {
    return entries - written;
  }

  // ---- the node's thread ----

  /** Whether something is to be written, and may be by now. */
  synchronized boolean isDue(long nowNanos) {
    // A Pound is looked at when something changed there alone: each look costs it a dump.
    all |= nowNanos - wholeNanos >= WHOLE_EVERY.toNanos() && !feed().kind().isProxy();
    boolean due = nowNanos - dueNanos >= 0 || (mayHurry && local.backlog().isGrowingLarge());
    return write == null && due && (all || !changed.isEmpty());
  }

  /** Writes what has changed, which is from here on not to be written any more. */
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

  /** Ends the write that is under way, if any. From any thread. */
  void stop() {
    Task<?> now = write;
    if (now != null) {
      now.stop();
    }
  }

  /**
   * The write has ended.
   *
   * @param reports null if it did not come to its end: everything is to be written then
   * @param pause before the next one
   */
  synchronized void ended(@Nullable List<ScopeReport> reports, Duration pause) {
    write = null;
    if (reports == null) {
      all = true;
    } else {
      // Of what the sink should have and refused nobody may think that it is there.
      written = local.health().missing() == null ? takenAt : written;
      fillingSince = null;
      writes++;
      records += reports.stream().mapToLong(each -> each.applied() + each.removed()).sum();
      retry.reset();
    }
    mayHurry = reports != null && pause.compareTo(Readiness.MAX_DELAY) <= 0;
    dueNanos = System.nanoTime() + (reports == null ? retry.next() : pause).toNanos();
  }

  /** Takes how many changes clients made so far; says whether any came lately. */
  boolean busy(long seen, long nowNanos, Duration lately) {
    if (trafficNanos == null || seen != traffic) {
      // What came before this node followed is no reason to wait.
      boolean first = trafficNanos == null;
      trafficNanos = first ? nowNanos - lately.toNanos() : nowNanos;
      traffic = seen;
    }
    return nowNanos - trafficNanos < lately.toNanos();
  }

  /** Whether it has been written from the beginning for longer than that, and is not through. */
  synchronized boolean isFilling(long nowNanos, Duration longer) {
    return fillingSince != null && nowNanos - fillingSince > longer.toNanos();
  }

  /** Why it is left alone; null if it is not. */
  void paused(@Nullable String why) {
    paused = why;
  }

  // ---- anybody ----

  /** As it is shown. */
  synchronized FollowedSinks.Sink status() {
    return new FollowedSinks.Sink(local.feed(), lag(), writes, records, paused);
  }
}
