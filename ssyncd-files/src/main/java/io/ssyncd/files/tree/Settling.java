package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Limits how long continuously changing files can delay the publication of other edits.
 *
 * <p>A <i>hold</i> begins with the first change, and normally ends with a scan after the quiet
 * period {@code settle}. If the hold reaches its time limit first, a scan is <i>forced</i>: it
 * withholds the paths that are open or have just changed, and the rest is published. The withheld
 * paths then count as <i>unstable</i>. Their changes start no further hold, so other edits are
 * published after the usual quiet period. Files with ever new names never become unstable in time,
 * so they cause one forced scan per time limit.
 *
 * <p>Used only by the file set's thread.
 */
final class Settling {
  private static final Duration SHORTEST_LIMIT = Duration.ofSeconds(10);
  private static final int SETTLES_PER_LIMIT = 10;

  /**
   * The maximum number of tracked paths, which is twice a file set's file limit. Beyond it, change
   * events are treated as lost.
   */
  private static final int MOST_RECENT = 20_000;

  private final Duration settle;
  private final long limitNanos;
  private final LongSupplier nanos;

  /**
   * The time at which each path last changed. A scan removes the paths whose quiet period has
   * passed.
   */
  private final Map<String, Long> recent = new HashMap<>();

  private Set<String> restless = Set.of();
  private boolean lost;
  private long lostNanos;
  private boolean holding;
  private long heldNanos;
  private long scannedNanos;
  private boolean forced;

  /** Whether files have kept changing without a quiet period since the last forced scan. */
  private boolean churning;

  Settling(Duration settle, LongSupplier nanos) {
    this.settle = settle;
    this.limitNanos = Math.max(SHORTEST_LIMIT.toNanos(), SETTLES_PER_LIMIT * settle.toNanos());
    this.nanos = nanos;
  }

  /**
   * Records a change, and returns whether it restarts the quiet period that other edits must wait
   * for.
   */
  boolean changed(String path) {
    if (recent.size() >= MOST_RECENT) {
      recent.clear();
      changesLost();
    }
    recent.put(path, nanos.getAsLong());
    return !isRestless(path);
  }

  /** Returns when a path last changed, or {@link Long#MIN_VALUE} if it has not changed recently. */
  long changedNanos(String path) {
    return recent.getOrDefault(path, Long.MIN_VALUE);
  }

  /** Records that unknown paths have changed. */
  void changesLost() {
    lost = true;
    lostNanos = nanos.getAsLong();
  }

  void hold() {
    if (!holding) {
      holding = true;
      heldNanos = nanos.getAsLong();
    }
  }

  void endHold() {
    holding = false;
  }

  /**
   * Returns the time until a scan is due regardless of events. Continuously changing paths are
   * polled, because no event reports that a file was closed.
   */
  long dueInNanos(long now) {
    if (holding) {
      return limitNanos - (now - heldNanos);
    }
    return restless.isEmpty() ? Long.MAX_VALUE : limitNanos / 2 - (now - scannedNanos);
  }

  void scanBegins(boolean quiet) {
    scannedNanos = nanos.getAsLong();
    recent.values().removeIf(at -> scannedNanos - at >= settle.toNanos());
    lost &= scannedNanos - lostNanos < settle.toNanos();
    forced = holding && scannedNanos - heldNanos >= limitNanos;
    churning = forced || (churning && !quiet);
    holding &= !forced;
  }

  /** Returns whether the last scan must be published although files are still changing. */
  boolean isForced() {
    return forced;
  }

  boolean isChurning() {
    return churning;
  }

  private boolean isRestless(String path) {
    return Snapshot.isAtOrBelow(restless, path);
  }

  /**
   * Returns whether a changing path has delayed other edits for long enough, so that they may be
   * published without it.
   */
  boolean mayWithhold(String path) {
    return churning || isRestless(path);
  }

  /**
   * Returns whether a reload or {@code files write} may proceed without a changing path. A long
   * {@code settle} setting does not extend this wait, because the leader rolls back a version whose
   * reload is late.
   */
  boolean mayOmit(String path) {
    return mayWithhold(path)
        || (holding && nanos.getAsLong() - heldNanos >= SHORTEST_LIMIT.toNanos());
  }

  /** Returns the paths that a scan leaves unpublished because they have just changed. */
  Set<String> changing(Found found, Manifest base) {
    Set<String> changing = justDeleted(found, base);
    if (churning || !restless.isEmpty()) {
      Set<String> published = base.byPath().keySet();
      for (TreeEntry entry : found.entries.values()) {
        String path = entry.path();
        // A change to an already published directory does not count, because its files are tracked
        // individually.
        boolean changed =
            entry.type() == Type.DIRECTORY
                ? recent.containsKey(path) && !published.contains(path)
                : recent.containsKey(path) || found.changedWithin(path, settle);
        if (changed && mayWithhold(path)) {
          changing.add(path);
        }
      }
    }
    return changing;
  }

  /** Returns the published paths that are missing, but may be between a deletion and a rewrite. */
  Set<String> justDeleted(Found found, Manifest base) {
    Set<String> deleted = new HashSet<>();
    if (churning || !restless.isEmpty()) {
      for (TreeEntry entry : base.entries()) {
        String path = entry.path();
        if (!found.entries.containsKey(path)
            && mayWithhold(path)
            && (lost || Snapshot.isAtOrBelow(recent.keySet(), path))) {
          deleted.add(path);
        }
      }
    }
    return deleted;
  }

  /**
   * Sets the paths that count as continuously changing: those that the last scan left unpublished
   * because they were open or had just changed.
   */
  void withheld(Set<String> paths) {
    restless = Set.copyOf(paths);
  }
}
