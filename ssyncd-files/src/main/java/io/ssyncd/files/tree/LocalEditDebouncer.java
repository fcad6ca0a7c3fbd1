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
 * <ol>
 *   <li>Normally, edits are published once no file has changed for the quiet period (the setting
 *       {@code settle}).
 *   <li>If files keep changing until a maximum delay is reached, a scan is forced. It publishes
 *       everything except the paths that are open or have just changed.
 *   <li>Those paths are marked as unstable. Their later changes are ignored when measuring the
 *       quiet period, so they no longer delay other edits.
 * </ol>
 *
 * <p>Marking paths does not help against a program that keeps creating files under new names. Such
 * a program causes one forced scan each time the maximum delay is reached.
 *
 * <p>Used only by the file set's thread.
 */
final class LocalEditDebouncer {
  private static final Duration MIN_HOLD_LIMIT = Duration.ofSeconds(10);
  private static final int SETTLES_PER_LIMIT = 10;

  /**
   * The maximum number of recently changed paths that are tracked: twice a file set's file limit.
   * If more paths change, the debouncer assumes that any path may have changed.
   */
  private static final int MAX_RECENT_PATHS = 20_000;

  private final Duration settle;
  private final long limitNanos;
  private final LongSupplier nanoClock;

  /**
   * The time at which each path last changed. A scan removes the paths whose quiet period has
   * passed.
   */
  private final Map<String, Long> lastChangeNanos = new HashMap<>();

  private Set<String> unstablePaths = Set.of();
  private boolean eventsLost;
  private long lostNanos;
  private boolean holding;
  private long holdStartNanos;
  private long scannedNanos;
  private boolean forced;

  /**
   * Whether files have kept changing for longer than publishing may be delayed. It becomes false
   * again after a quiet period without changes.
   */
  private boolean continuouslyChanging;

  LocalEditDebouncer(Duration settle, LongSupplier nanoClock) {
    this.settle = settle;
    this.limitNanos = Math.max(MIN_HOLD_LIMIT.toNanos(), SETTLES_PER_LIMIT * settle.toNanos());
    this.nanoClock = nanoClock;
  }

  /**
   * Records that a path has changed. Returns whether the change restarts the quiet period, which is
   * the time without changes that must pass before edits are published.
   */
  boolean recordFileChange(String path) {
    if (lastChangeNanos.size() >= MAX_RECENT_PATHS) {
      lastChangeNanos.clear();
      recordLostInotifyEvents();
    }
    lastChangeNanos.put(path, nanoClock.getAsLong());
    return !isPathOrAncestorContinuouslyChanging(path);
  }

  /** Returns when a path last changed, or {@link Long#MIN_VALUE} if it has not changed recently. */
  long lastChangeNanos(String path) {
    return lastChangeNanos.getOrDefault(path, Long.MIN_VALUE);
  }

  /** Records that inotify events were lost, so that any path may have changed. */
  void recordLostInotifyEvents() {
    eventsLost = true;
    lostNanos = nanoClock.getAsLong();
  }

  void startPublishDeadlineTimer() {
    if (!holding) {
      holding = true;
      holdStartNanos = nanoClock.getAsLong();
    }
  }

  void stopMaxPublishDelayTimer() {
    holding = false;
  }

  /**
   * Returns the time until the next scan that no inotify event triggers, or {@link Long#MAX_VALUE}
   * if none is needed. One such scan is due when the maximum publishing delay expires. Others poll
   * the files that were left unpublished, because the watcher gets no event when a file is closed.
   */
  long nanosUntilScanDue(long now) {
    if (holding) {
      return limitNanos - (now - holdStartNanos);
    }
    return unstablePaths.isEmpty() ? Long.MAX_VALUE : limitNanos / 2 - (now - scannedNanos);
  }

  void onScanStart(boolean quietPeriodElapsed) {
    scannedNanos = nanoClock.getAsLong();
    lastChangeNanos.values().removeIf(at -> scannedNanos - at >= settle.toNanos());
    eventsLost &= scannedNanos - lostNanos < settle.toNanos();
    forced = holding && scannedNanos - holdStartNanos >= limitNanos;
    continuouslyChanging = forced || (continuouslyChanging && !quietPeriodElapsed);
    holding &= !forced;
  }

  /**
   * Returns whether the last scan started because the maximum publishing delay expired while files
   * were still changing. The result of such a scan is published immediately.
   */
  boolean wasLastScanForcedByTimeout() {
    return forced;
  }

  boolean isContinuouslyChanging() {
    return continuouslyChanging;
  }

  private boolean isPathOrAncestorContinuouslyChanging(String path) {
    return PublishableTree.isAtOrBelow(unstablePaths, path);
  }

  /**
   * Returns whether a file that keeps being modified has delayed the other edits for long enough.
   * Those edits may then be published without that file.
   */
  boolean maySkipFileThatKeepsChanging(String path) {
    return continuouslyChanging || isPathOrAncestorContinuouslyChanging(path);
  }

  /**
   * Returns whether a service reload or a manual publish ({@code ssyncdctl files write}) may stop
   * waiting for a path that keeps changing.
   *
   * <p>These operations wait at most {@link #MIN_HOLD_LIMIT}, regardless of the {@code settle}
   * setting. A long {@code settle} time could otherwise delay a reload beyond the leader's timeout,
   * and the leader would roll the version back.
   */
  boolean hasWaitForStableFileTimedOut(String path) {
    return maySkipFileThatKeepsChanging(path)
        || (holding && nanoClock.getAsLong() - holdStartNanos >= MIN_HOLD_LIMIT.toNanos());
  }

  /** Returns the paths that a scan leaves unpublished because they have just changed. */
  Set<String> findPathsStillChanging(FileSetScanResult scanResult, Manifest base) {
    Set<String> changing = findDeletionsTooRecentToPublish(scanResult, base);
    if (continuouslyChanging || !unstablePaths.isEmpty()) {
      Set<String> published = base.byPath().keySet();
      for (TreeEntry entry : scanResult.entries.values()) {
        String path = entry.path();
        // A directory counts as changing only if it is new. In an already published directory, each
        // file is tracked on its own.
        boolean changed =
            entry.type() == Type.DIRECTORY
                ? lastChangeNanos.containsKey(path) && !published.contains(path)
                : lastChangeNanos.containsKey(path) || scanResult.hasChangedRecently(path, settle);
        if (changed && maySkipFileThatKeepsChanging(path)) {
          changing.add(path);
        }
      }
    }
    return changing;
  }

  /**
   * Returns the published paths that have just been deleted locally while files keep changing.
   * These deletions must not be published yet, because a program may be about to create the files
   * again.
   */
  Set<String> findDeletionsTooRecentToPublish(
      FileSetScanResult scanResult, Manifest publishedManifest) {
    Set<String> deleted = new HashSet<>();
    if (continuouslyChanging || !unstablePaths.isEmpty()) {
      for (TreeEntry entry : publishedManifest.entries()) {
        String path = entry.path();
        if (!scanResult.entries.containsKey(path)
            && maySkipFileThatKeepsChanging(path)
            && (eventsLost || PublishableTree.isAtOrBelow(lastChangeNanos.keySet(), path))) {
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
  void setContinuouslyChangingPaths(Set<String> paths) {
    unstablePaths = Set.copyOf(paths);
  }
}
