package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.TreeRules;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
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

  final Set<String> mounted;
  final Set<String> abandoned;
  private @Nullable RefusedException objection;
  private @Nullable RefusedException obstacle;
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
      TreeRules.checkTotals(files, directories, bytes);
    } catch (RefusedException e) {
      obstruct(e);
    }
  }

  /** Remembers the first reason why this is no version. */
  void object(RefusedException why) {
    if (objection == null) {
      objection = why;
    }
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

  /**
   * The tree as a version.
   *
   * @throws RefusedException if it cannot be one
   */
  Manifest manifest() throws RefusedException {
    if (objection != null) {
      throw objection;
    }
    if (manifest == null) {
      Manifest all = Manifest.of(entries.values());
      TreeRules.check(all.entries());
      manifest = all;
    }
    return manifest;
  }
}
