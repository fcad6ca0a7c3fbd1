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
 * Bounds the time for which files that do not settle delay the other edits of a tree.
 *
 * <p>A <i>hold</i> begins with the first change, and normally ends with a scan of the quiet tree.
 * If it reaches its limit first, a scan is <i>forced</i>: it withholds the paths that are open or
 * have just changed, and the rest is published. Those paths are then <i>restless</i>. Their changes
 * start no further hold, so other edits are published after the usual {@code settle}. Files with
 * ever new names never become restless in time, so they cause one forced scan per limit.
 *
 * <p>Used by the set's thread only.
 */
final class Settling {
  private static final Duration SHORTEST_LIMIT = Duration.ofSeconds(10);
  private static final int SETTLES_PER_LIMIT = 10;

  /** Twice the files of a full set. Beyond it, changes count as lost. */
  private static final int MOST_RECENT = 20_000;

  private final Duration settle;
  private final long limitNanos;
  private final LongSupplier nanos;

  /** When each path last changed. A scan drops the paths that have settled. */
  private final Map<String, Long> recent = new HashMap<>();

  private Set<String> restless = Set.of();
  private boolean lost;
  private long lostNanos;
  private boolean holding;
  private long heldNanos;
  private long scannedNanos;
  private boolean forced;

  /** Whether the tree has not been quiet since a scan was forced. */
  private boolean churning;

  Settling(Duration settle, LongSupplier nanos) {
    this.settle = settle;
    this.limitNanos = Math.max(SHORTEST_LIMIT.toNanos(), SETTLES_PER_LIMIT * settle.toNanos());
    this.nanos = nanos;
  }

  /** Records a change, and returns whether other edits must wait for it to settle. */
  boolean changed(String path) {
    if (recent.size() >= MOST_RECENT) {
      recent.clear();
      changesLost();
    }
    recent.put(path, nanos.getAsLong());
    return !isRestless(path);
  }

  /** Returns when a path last changed, or {@link Long#MIN_VALUE} if it has settled. */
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

  /** Restless paths are polled, because no event reports that a file was closed. */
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

  /** Returns whether the last scan is to be published although the tree has not settled. */
  boolean isForced() {
    return forced;
  }

  boolean isChurning() {
    return churning;
  }

  private boolean isRestless(String path) {
    return Snapshot.isAtOrBelow(restless, path);
  }

  /** Returns whether the time is over for which this path may delay the others. */
  boolean mayWithhold(String path) {
    return churning || isRestless(path);
  }

  /**
   * The same for a reload or {@code files write}. They wait no longer with a long {@code settle},
   * because the leader rolls back a version whose reload is late.
   */
  boolean mayOmit(String path) {
    return mayWithhold(path)
        || (holding && nanos.getAsLong() - heldNanos >= SHORTEST_LIMIT.toNanos());
  }

  /** Returns the paths that a scan withholds because they have just changed. */
  Set<String> changing(Found found, Manifest base) {
    Set<String> changing = justDeleted(found, base);
    if (churning || !restless.isEmpty()) {
      Set<String> published = base.byPath().keySet();
      for (TreeEntry entry : found.entries.values()) {
        String path = entry.path();
        // In a published directory, each file settles on its own.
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

  /** Replaces the restless paths with those that a scan has withheld as open or changing. */
  void withheld(Set<String> paths) {
    restless = Set.copyOf(paths);
  }
}
