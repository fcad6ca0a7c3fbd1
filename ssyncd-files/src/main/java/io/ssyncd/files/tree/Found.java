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

/** What a reading of a tree found. Not thread-safe. */
final class Found {
  /** The directory itself, which is no part of any version. */
  final Stat root;

  final Map<String, TreeEntry> entries = new HashMap<>();

  /** How each of the entries was when it was read. */
  final Map<String, Stat> stats = new HashMap<>();

  /** What is nobody's business: what is excluded, sockets and pipes. */
  final Set<String> left = new TreeSet<>();

  /** What no version can have, such as links that lead out. */
  final Set<String> strange = new TreeSet<>();

  /** Paths that cannot be published as they are. {@link #entries} has their actual state. */
  final Map<String, Cause> withheld = new TreeMap<>();

  /**
   * Files and directories whose names no version can have, by their escaped paths. They are in no
   * other collection, so a switch leaves them alone.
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
   * Nothing yet.
   *
   * @param root how its directory is
   * @param mounted what else is mounted in the tree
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
   * Returns whether an entry changed during this reading or shortly before it. A time in the future
   * does not count, because the clock was set back.
   */
  boolean changedWithin(String path, Duration before) {
    Stat stat = stats.get(path);
    long changedMs = stat == null ? 0 : stat.changedNanos() / Stat.NANOS;
    return changedMs > startedMs - before.toMillis() && changedMs <= System.currentTimeMillis();
  }

  /** Remembers the first reason why this is no version. */
  void object(RefusedException why) {
    if (objection == null) {
      objection = why;
    }
  }

  /** As {@link #object}, for a directory whose sticky bit other members would lack. */
  void objectToStickyBit(RefusedException why) {
    if (stickyBit == null) {
      stickyBit = why;
    }
  }

  /**
   * For a reading that is only checked, not published. A sticky bit hides nothing from the check,
   * and displacing the edits would not remove it.
   */
  void tolerateStickyBits() {
    stickyBit = null;
  }

  /** Remembers why no version can take its place either. */
  void obstruct(RefusedException why) {
    object(why);
    if (obstacle == null) {
      obstacle = why;
    }
  }

  /** Whether there is more than a set may hold: the rest is not read. */
  boolean isOver() {
    return obstacle != null && obstacle.reason() == RefusedException.Reason.BOUND;
  }

  /**
   * Looks whether a version can take the tree's place.
   *
   * @throws RefusedException if not
   */
  void checkReplaceable() throws RefusedException {
    if (obstacle != null) {
      throw obstacle;
    }
  }

  /** Throws if the tree cannot be a version even without its withheld paths. */
  void checkPublishable() throws RefusedException {
    if (objection != null) {
      throw objection;
    }
    if (stickyBit != null) {
      throw stickyBit;
    }
  }

  /**
   * The whole tree as a version. {@link Snapshot} leaves out the withheld paths instead.
   *
   * @throws RefusedException if it cannot be one, or if a path is withheld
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
