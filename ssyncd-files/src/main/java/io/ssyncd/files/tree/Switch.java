package io.ssyncd.files.tree;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.Merge;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.TreeRules;
import io.ssyncd.files.UndoneChanges;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * One way from the live tree, whatever it holds, to a version. Each file is replaced by a rename,
 * so that readers find the old one or the new one. Begun again after a crash, it ends the same: it
 * asks only what is there and what should be. Used once, by one thread.
 */
final class Switch {
  private final Path root;
  private final Found live;
  private final Map<String, TreeEntry> wanted;
  private final Map<String, TreeEntry> incoming;
  private final Map<String, TreeEntry> base;
  private final Map<String, TreeEntry> unfinished;
  private final SwitchPlan plan;
  private final long baseVersion;
  private final long version;
  private final StagedTree staged;
  private final Aside aside;
  private final Outgoing outgoing;
  private final OpenTree tree;
  private final OpenTree own;
  private final Set<String> abandoned = new TreeSet<>();
  private final Set<String> brought = new HashSet<>();

  /** Directories that gain permissions. They do so last, once the files they hid are gone. */
  private final List<TreeEntry> toOpen = new ArrayList<>();

  private boolean putAside;

  /**
   * The manifests that a switch compares.
   *
   * @param base the version that the directory held last
   * @param unfinished the target of an earlier switch that could not be completed, or empty
   * @param merged the incoming version with the local edits that stay
   */
  record Trees(Mark base, Manifest unfinished, Manifest incoming, Manifest merged) {}

  /**
   * Nothing yet.
   *
   * @param root of the live tree
   * @param live what is there
   * @param tree the live tree, opened
   * @param own the directory that the staged one is in, opened
   */
  Switch(
      Path root,
      Found live,
      SwitchPlan plan,
      Trees trees,
      StagedTree staged,
      Aside aside,
      Outgoing outgoing,
      OpenTree tree,
      OpenTree own) {
    this.root = root;
    this.live = live;
    this.plan = plan;
    this.wanted = trees.merged().byPath();
    this.incoming = trees.incoming().byPath();
    this.base = trees.base().manifest().byPath();
    this.unfinished = trees.unfinished().byPath();
    this.baseVersion = trees.base().version();
    this.version = plan.version();
    this.staged = staged;
    this.aside = aside;
    this.outgoing = outgoing;
    this.tree = tree;
    this.own = own;
  }

  /** Goes it. New files come before old ones are deleted, which the old configuration may name. */
  void run() throws IOException {
    NavigableSet<String> there = new TreeSet<>(Collections.reverseOrder()); // what is in it first
    there.addAll(live.entries.keySet());
    there.addAll(live.strange);
    there.addAll(live.abandoned);
    outgoing.recover(List.of(base, incoming, unfinished, wanted));
    preserveKnownEdits(there);
    for (String path : List.copyOf(there)) {
      if (isInTheWay(path)) {
        remove(path, IfNotEmpty.PRESERVE);
        there.remove(path);
      }
    }
    for (TreeEntry entry : wanted.values()) {
      if (brought.contains(entry.path())) {
        continue;
      }
      if (entry.type() == Type.DIRECTORY) {
        placeDirectory(entry);
      } else {
        place(entry);
      }
    }
    for (String path : there) {
      if (isUnwanted(path)) {
        remove(path, IfNotEmpty.ABANDON);
      }
    }
    for (TreeEntry directory : toOpen) {
      tree.setOwnerAndMode(directory.path(), directory);
    }
  }

  /** A merge leaves alone what no version can hold, such as a link that leads out of the set. */
  private boolean isUnwanted(String path) {
    return !wanted.containsKey(path) && !(plan.cause().merges() && live.strange.contains(path));
  }

  /** Preserves the edits that the scan found with one sync, instead of one for each file. */
  private void preserveKnownEdits(Set<String> there) throws IOException {
    for (String path : there) {
      TreeEntry found = live.entries.get(path);
      boolean displaced =
          found == null
              ? live.strange.contains(path) && (wanted.containsKey(path) || isUnwanted(path))
              : !Merge.sameContent(found, wanted.get(path)) && !isInVersion(found);
      Stat is = displaced ? stat(path) : null;
      if (is != null && is.kind() != Stat.DIRECTORY) {
        aside.keep(root.resolve(path), path, causeFor(found), baseVersion, version);
        putAside = true;
      }
    }
    aside.sync();
  }

  /** Directories that could not be deleted, for there is something in them that is left alone. */
  Set<String> abandoned() {
    return abandoned;
  }

  /** Whether something was edited here and is in no version. */
  boolean putAside() {
    return putAside || outgoing.preserved();
  }

  /** Whether a directory is where a file should be, or the other way round, here or above. */
  private boolean isInTheWay(String path) throws IOException {
    for (String at = path; !at.isEmpty(); at = TreeRules.parent(at)) {
      TreeEntry next = wanted.get(at);
      if (next != null) {
        Stat is = live.stats.containsKey(at) ? live.stats.get(at) : stat(at);
        return is != null && (is.kind() == Stat.DIRECTORY) != (next.type() == Type.DIRECTORY);
      }
    }
    return false;
  }

  /** What to do with a directory that cannot be deleted because it still has contents. */
  private enum IfNotEmpty {
    /** Moves it to a conflict copy, because the new version needs its path. */
    PRESERVE,

    /** Leaves it in place and records it as abandoned. */
    ABANDON
  }

  private void remove(String path, IfNotEmpty ifNotEmpty) throws IOException {
    Stat is = stat(path);
    if (is == null) {
      return;
    }
    if (is.kind() != Stat.DIRECTORY) {
      keepEdits(path, is);
      outgoing.expect(path);
      tree.remove(path, own);
      outgoing.discard(path, is, live.stats.get(path));
    } else if (live.strange.contains(path)) {
      moveAside(path);
    } else {
      try {
        tree.deleteDirectory(path);
      } catch (DirectoryNotEmptyException e) {
        if (ifNotEmpty == IfNotEmpty.PRESERVE) {
          moveAside(path);
        } else {
          abandoned.add(path);
        }
      }
    }
  }

  private void moveAside(String path) throws IOException {
    tree.rewind();
    aside.move(root.resolve(path), path, causeFor(null), baseVersion, version);
    putAside = true;
  }

  private void placeDirectory(TreeEntry entry) throws IOException {
    if (stat(entry.path()) == null) {
      if (!wasCompleteAtScan(entry)) { // Otherwise its deletion is an edit that stays.
        bringDirectory(entry);
      }
    } else if (!entry.matches(live.entries.get(entry.path()))) {
      if ((entry.mode() & ~Stat.of(root.resolve(entry.path())).permissions()) == 0) {
        tree.setOwnerAndMode(entry.path(), entry);
      } else {
        boolean unused = tree.restrict(entry.path(), entry);
        toOpen.add(entry);
      }
    }
  }

  /** Returns whether the scan found a directory and all below it as they are wanted. */
  private boolean wasCompleteAtScan(TreeEntry directory) {
    String prefix = directory.path() + "/";
    return directory.matches(live.entries.get(directory.path()))
        && wanted.values().stream()
            .filter(each -> each.path().startsWith(prefix))
            .allMatch(each -> each.matches(live.entries.get(each.path())));
  }

  /** A new one comes with what is staged in it, by one rename. */
  private void bringDirectory(TreeEntry entry) throws IOException {
    List<TreeEntry> all = staged.below(entry, wanted);
    if (all.isEmpty()) {
      staged.make(entry);
      tree.take(own, StagedTree.MADE, entry.path());
      return;
    }
    for (TreeEntry each : all) {
      brought.add(each.path());
      if (each.type() == Type.DIRECTORY) {
        own.setOwnerAndMode(version + "/" + each.path(), each);
      }
    }
    tree.take(own, version + "/" + entry.path(), entry.path());
  }

  private void place(TreeEntry entry) throws IOException {
    String path = entry.path();
    Stat seen = live.stats.get(path);
    TreeEntry found = live.entries.get(path);
    TreeEntry sent = incoming.get(path);
    if (seen != null && entry.matches(found)) {
      if (entry.matches(sent)) {
        tree.setTime(entry, seen); // what was edited a moment ago is newer, and stays
      }
      return;
    }
    if (!Merge.sameContent(entry, sent)) { // Local content with the version's owner and mode.
      tree.setFileAccess(entry);
      return;
    }
    Stat is = stat(path);
    String source = version + "/" + path;
    // It is not staged if it was edited here since, or if it keeps a local owner or mode.
    if (!staged.has(path) || !entry.matches(sent)) {
      staged.make(entry);
      source = StagedTree.MADE;
      is = stat(path); // that took a while
    }
    if (is != null) {
      keepEdits(path, is);
    } else if (found != null && found.type() == entry.type()) { // It was deleted after the scan.
      aside.reportUndone(Map.of(path, UndoneChanges.DELETED), causeFor(null), baseVersion, version);
      aside.sync();
    }
    outgoing.expect(path);
    tree.replace(own, source, path);
    outgoing.discard(path, is, seen);
  }

  /** Puts aside what is in no version that is known, also if it came a moment ago or is to come. */
  private void keepEdits(String path, Stat is) throws IOException {
    TreeEntry found = live.entries.get(path);
    boolean edited = found == null || !isInVersion(found);
    if (edited
        || !is.equals(live.stats.get(path))
        || (is.kind() == Stat.FILE && NativeFiles.isBeingWritten(root.resolve(path)))) {
      aside.keep(
          root.resolve(path),
          path,
          edited ? causeFor(found) : Cause.BEING_WRITTEN,
          baseVersion,
          version);
      aside.sync();
      putAside = true;
    }
  }

  private boolean isInVersion(TreeEntry found) {
    String path = found.path();
    return Merge.sameContent(found, incoming.get(path))
        || (!plan.preserveBase()
            && (Merge.sameContent(found, base.get(path))
                || Merge.sameContent(found, unfinished.get(path))));
  }

  /** During a roll-back, an edit that was not part of the outgoing version is a conflict. */
  private Cause causeFor(@Nullable TreeEntry found) {
    return plan.cause() == Cause.ROLLED_BACK
            && (found == null || !Merge.sameContent(found, base.get(found.path())))
        ? Cause.CONFLICT
        : plan.cause();
  }

  /** What is there in this moment; null for nothing. */
  private @Nullable Stat stat(String path) throws IOException {
    try {
      return Stat.of(root.resolve(path));
    } catch (NoSuchFileException e) {
      return null;
    }
  }
}
