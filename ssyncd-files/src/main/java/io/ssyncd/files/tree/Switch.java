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
 * Updates the live directory from any state to a given version. Each file is replaced by a rename,
 * so readers see either the old or the new file. The update only compares the actual with the
 * wanted state, so it can be repeated after a crash. Use each instance once, on one thread.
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

  /**
   * The directories whose permissions become wider. They are changed last, after the old files that
   * they protected are gone.
   */
  private final List<TreeEntry> toOpen = new ArrayList<>();

  private boolean putAside;

  /**
   * The manifests that a version switch compares.
   *
   * @param base the previously installed version
   * @param unfinished the target of an earlier switch that could not be completed, or empty
   * @param incoming the version to install
   * @param merged the incoming version plus the local edits that are kept
   */
  record Trees(Mark base, Manifest unfinished, Manifest incoming, Manifest merged) {}

  /**
   * Creates the update without changing the disk.
   *
   * @param root the path of the live directory
   * @param live the scan of the live directory
   * @param tree the opened live directory
   * @param own the opened {@code .ssyncd} directory, which contains the staged version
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

  /**
   * Performs the update. New files are installed before old ones are deleted, because the old
   * configuration may still refer to the old files.
   */
  void run() throws IOException {
    NavigableSet<String> there =
        new TreeSet<>(
            Collections
                .reverseOrder()); // The reverse order puts a directory's contents before the
                                  // directory itself.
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

  /**
   * Returns whether a path must be removed. A merge keeps paths that cannot be replicated, such as
   * symbolic links that point outside the file set.
   */
  private boolean isUnwanted(String path) {
    return !wanted.containsKey(path) && !(plan.cause().merges() && live.strange.contains(path));
  }

  /** Saves the edits that the scan found as conflict copies, with one disk sync for all of them. */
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

  /** Returns the directories that could not be deleted because they contain ignored files. */
  Set<String> abandoned() {
    return abandoned;
  }

  /** Returns whether the update saved any local edit as a conflict copy. */
  boolean putAside() {
    return putAside || outgoing.preserved();
  }

  /**
   * Returns whether the path, or its nearest wanted ancestor, is a directory where the version has
   * a file, or the reverse.
   */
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
      if (!wasCompleteAtScan(
          entry)) { // A directory that was already correct at the scan has been deleted since, and
                    // that deletion
        // is kept as an edit.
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

  /**
   * Returns whether the scan found a directory and all of its wanted contents in their target
   * state.
   */
  private boolean wasCompleteAtScan(TreeEntry directory) {
    String prefix = directory.path() + "/";
    return directory.matches(live.entries.get(directory.path()))
        && wanted.values().stream()
            .filter(each -> each.path().startsWith(prefix))
            .allMatch(each -> each.matches(live.entries.get(each.path())));
  }

  /** Installs a new directory together with its staged contents by a single rename. */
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
        tree.setTime(
            entry, seen); // An edit made since the scan is newer than the version, so it is kept.
      }
      return;
    }
    if (!Merge.sameContent(
        entry, sent)) { // The local content is kept; only the version's owner and mode are applied.
      tree.setFileAccess(entry);
      return;
    }
    Stat is = stat(path);
    String source = version + "/" + path;
    // Create the file now if it was not staged, as after a local edit since staging, or if it keeps
    // a local owner or mode.
    if (!staged.has(path) || !entry.matches(sent)) {
      staged.make(entry);
      source = StagedTree.MADE;
      is =
          stat(
              path); // Read the attributes again, because the live file may have changed while the
                     // new one was
      // written.
    }
    if (is != null) {
      keepEdits(path, is);
    } else if (found != null
        && found.type()
            == entry
                .type()) { // The file was deleted after the scan, so report that the switch undoes
                           // the deletion.
      aside.reportUndone(Map.of(path, UndoneChanges.DELETED), causeFor(null), baseVersion, version);
      aside.sync();
    }
    outgoing.expect(path);
    tree.replace(own, source, path);
    outgoing.discard(path, is, seen);
  }

  /**
   * Saves a conflict copy if the file's content is in no known version, has changed since the scan,
   * or is open for writing.
   */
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

  /**
   * Returns the cause to record for a conflict copy. During a rollback, an edit that was not part
   * of the rolled-back version counts as an ordinary conflict.
   */
  private Cause causeFor(@Nullable TreeEntry found) {
    return plan.cause() == Cause.ROLLED_BACK
            && (found == null || !Merge.sameContent(found, base.get(found.path())))
        ? Cause.CONFLICT
        : plan.cause();
  }

  /** Returns the current attributes of a path, or null if it does not exist. */
  private @Nullable Stat stat(String path) throws IOException {
    try {
      return Stat.of(root.resolve(path));
    } catch (NoSuchFileException e) {
      return null;
    }
  }
}
