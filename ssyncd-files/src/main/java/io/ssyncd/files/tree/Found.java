package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.TreeRules;
import io.ssyncd.files.Withheld;
import io.ssyncd.files.Withheld.Cause;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The result of scanning a file set's directory. Not thread-safe. */
final class Found {
  /** The attributes of the file set's top directory, which is not part of any version. */
  final Stat root;

  final Map<String, TreeEntry> entries = new HashMap<>();

  /** The attributes of each entry at the time of the scan, by path. */
  final Map<String, Stat> stats = new HashMap<>();

  /** The paths that replication ignores: excluded files, sockets and pipes. */
  final Set<String> left = new TreeSet<>();

  /**
   * The paths that no version may contain, such as symbolic links that point outside the file set.
   */
  final Set<String> strange = new TreeSet<>();

  /** Paths that cannot be published as they are. {@link #entries} has their actual state. */
  final Map<String, Cause> withheld = new TreeMap<>();

  /**
   * The escaped paths of files and directories whose names cannot be replicated. They are in no
   * other collection, so a version switch does not touch them.
   */
  final Map<String, Cause> misnamed = new TreeMap<>();

  final Set<String> mounted;
  final Set<String> abandoned;
  private final long startedMs = System.currentTimeMillis();
  private @Nullable RefusedException objection;
  private @Nullable RefusedException obstacle;
  private @Nullable RefusedException stickyBit;
  private @Nullable Manifest manifest;
  private int files;
  private int directories;
  private long bytes;

  /**
   * Creates an empty result.
   *
   * @param root the attributes of the top directory
   * @param mounted the mount points below the top directory
   * @param abandoned see {@link TreeReader#read}
   */
  Found(Stat root, Set<String> mounted, Set<String> abandoned) {
    this.root = root;
    this.mounted = mounted;
    this.abandoned = abandoned;
  }

  void add(TreeEntry entry, Stat stat) {
    entries.put(entry.path(), entry);
    stats.put(entry.path(), stat);
    if (entry.type() == Type.DIRECTORY) {
      directories++;
    } else {
      files++;
    }
    bytes += entry.size();
    try {
      TreeRules.checkTotals(entry.path(), files, directories, bytes);
    } catch (RefusedException e) {
      obstruct(e);
    }
  }

  void addMisnamed(String escapedPath, Cause cause) {
    if (misnamed.size() < TreeRules.MOST_FILES) {
      misnamed.put(escapedPath, cause);
    }
  }

  /**
   * Returns whether an entry changed during this scan or within {@code before} of its start. A time
   * in the future does not count, because it means that the clock was set back.
   */
  boolean changedWithin(String path, Duration before) {
    Stat stat = stats.get(path);
    long changedMs = stat == null ? 0 : stat.changedNanos() / Stat.NANOS;
    return changedMs > startedMs - before.toMillis() && changedMs <= System.currentTimeMillis();
  }

  /** Records why the directory cannot be published. Only the first reason is kept. */
  void object(RefusedException why) {
    if (objection == null) {
      objection = why;
    }
  }

  /**
   * Records that publishing is blocked by a directory's sticky bit, which is not replicated. Only
   * the first reason is kept.
   */
  void objectToStickyBit(RefusedException why) {
    if (stickyBit == null) {
      stickyBit = why;
    }
  }

  /**
   * Ignores sticky bits, for a scan that is only checked and not published. A sticky bit does not
   * affect the check command, and discarding the edits would not remove it.
   */
  void tolerateStickyBits() {
    stickyBit = null;
  }

  /** Records why the directory can neither be published nor be replaced by a version. */
  void obstruct(RefusedException why) {
    object(why);
    if (obstacle == null) {
      obstacle = why;
    }
  }

  /**
   * Returns whether the directory exceeds a file set limit. The scan skips the remaining files in
   * that case.
   */
  boolean isOver() {
    return obstacle != null && obstacle.reason() == RefusedException.Reason.BOUND;
  }

  /**
   * Checks that a version can be installed in the directory.
   *
   * @throws RefusedException if the scan found an obstacle, such as a mount point
   */
  void checkReplaceable() throws RefusedException {
    if (obstacle != null) {
      throw obstacle;
    }
  }

  /** Throws if the directory cannot be published, even when the withheld paths are left out. */
  void checkPublishable() throws RefusedException {
    if (objection != null) {
      throw objection;
    }
    if (stickyBit != null) {
      throw stickyBit;
    }
  }

  /**
   * Returns the manifest of the complete directory. Use {@link Snapshot} to leave out withheld
   * paths instead.
   *
   * @throws RefusedException if the directory cannot be published, or if a path is withheld
   */
  Manifest manifest() throws RefusedException {
    checkPublishable();
    if (!withheld.isEmpty() || !misnamed.isEmpty()) {
      throw Withheld.refusal(
          "",
          Stream.concat(withheld.entrySet().stream(), misnamed.entrySet().stream())
              .map(each -> new Withheld(each.getKey(), each.getValue()))
              .toList());
    }
    if (manifest == null) {
      Manifest all = Manifest.of(entries.values());
      TreeRules.check(all.entries());
      manifest = all;
    }
    return manifest;
  }
}
