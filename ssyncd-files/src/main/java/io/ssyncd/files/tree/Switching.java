package io.ssyncd.files.tree;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.EditHistory;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.Merge;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeRules;
import io.ssyncd.files.UndoneChanges;
import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches the live directory to a version under the protection of a journal, so that an
 * interrupted switch is completed after a crash.
 */
final class Switching {
  private static final Logger log = LoggerFactory.getLogger(Switching.class);

  private static final FileAttribute<?> OWNERS_ALONE =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private final FileSet set;
  private final Path own;
  private final TreeReader reader;
  private final DiskBlobs blobs;
  private final Marks marks;
  private final Aside aside;
  private final Steps steps;
  private final Path planFile;
  private final EditHistory history = new EditHistory();

  Switching(
      FileSet set,
      Path own,
      TreeReader reader,
      DiskBlobs blobs,
      Marks marks,
      Aside aside,
      Steps steps) {
    this.set = set;
    this.own = own;
    this.reader = reader;
    this.blobs = blobs;
    this.marks = marks;
    this.aside = aside;
    this.steps = steps;
    this.planFile = own.resolve("plan");
  }

  /**
   * Creates the private {@code .ssyncd} directory if it is missing. Never creates the file set's
   * directory, because its disk may not be mounted.
   */
  void makeOwn() throws IOException {
    if (!Files.isDirectory(own, LinkOption.NOFOLLOW_LINKS)) {
      Path unused = Files.createDirectory(own, OWNERS_ALONE);
    }
    Acls.makePrivate(set.path(), TreeRules.OWN);
    // If the file set is a git checkout, "git add" and "git clean" must not touch the conflict
    // copies.
    Path ignore = own.resolve(".gitignore");
    if (!Files.exists(ignore, LinkOption.NOFOLLOW_LINKS)) {
      OwnFiles.write(ignore, "*\n");
    }
  }

  /** Records the local edits that a scan found, unless a version switch is in progress. */
  void observe(Found found) throws IOException {
    if (!marks.areBetween()) {
      history.observe(marks.live().manifest().byPath(), found.entries);
    }
  }

  /**
   * Switches the live directory from any state to a version.
   *
   * @param found a recent scan, or null to scan now. The switch checks each file again before
   *     replacing or deleting it; newer edits of other files are kept
   * @return whether any local edit was saved as a conflict copy
   */
  boolean go(SwitchPlan requested, Manifest next, @Nullable Found found) throws IOException {
    Mark held = marks.live();
    Mark unfinished = marks.journal().orElse(null);
    Mark coming = new Mark(requested.version(), held.abandoned(), next);
    Found live = found == null ? read(coming) : found;
    observe(live);
    Cause cause = requested.cause();
    if (cause.merges()) {
      if (held.version() == 0) {
        cause = Cause.FIRST_VERSION;
      } else if (unfinished != null) {
        cause =
            Cause
                .INTERRUPTED; // Do not merge, because the files of the interrupted switch would be
                              // mistaken for local
        // edits.
      } else if (isEmptied(held, live)) {
        cause = Cause.EMPTIED;
      }
    }
    SwitchPlan plan = new SwitchPlan(coming.version(), cause, requested.preserveBase());
    makeOwn();
    steps.next("write plan");
    plan.write(planFile);
    marks.begin(coming);
    return go(coming, plan, unfinished == null ? Manifest.EMPTY : unfinished.manifest(), live);
  }

  /** Returns whether so many files are missing that their deletion must not be kept as an edit. */
  private boolean isEmptied(Mark held, Found live) {
    try {
      Collector.checkShrunk(reader.selected(held.manifest()), Manifest.of(live.entries.values()));
      return false;
    } catch (RefusedException e) {
      return true;
    }
  }

  private Found read(Mark next) throws IOException {
    try {
      return reader.read(ScanDepth.CHANGED_FILES, next.abandoned());
    } catch (RefusedException e) {
      throw new IOException(e.getMessage(), e); // The file set's directory is missing.
    }
  }

  /** Restores a lost version marker, and completes a switch that was interrupted. */
  void end() throws IOException {
    if (marks.areGone()) {
      makeOwn();
      marks.restore();
      aside.sync();
    }
    Mark coming = marks.journal().orElse(null);
    if (coming != null) {
      log.info(
          "File set {}: completing the interrupted installation of version {}.",
          set.name(),
          coming.version());
      SwitchPlan plan = SwitchPlan.read(planFile, coming.version());
      boolean unused = go(coming, plan, Manifest.EMPTY, read(coming));
    }
  }

  private boolean go(Mark next, SwitchPlan plan, Manifest unfinished, Found live)
      throws IOException {
    Mark held = marks.live();
    Manifest selected = reader.selected(next.manifest());
    Map<String, TreeEntry> incoming = selected.byPath();
    Manifest merged =
        plan.cause().merges()
            ? Merge.of(held.manifest().byPath(), live.entries, incoming, history)
            : selected;
    Switch.Trees trees = new Switch.Trees(held, unfinished, selected, merged);
    StagedTree staged = new StagedTree(own, next.version(), blobs, steps);
    Outgoing outgoing = new Outgoing(set.path(), aside, steps, held.version(), next.version());
    reportUndone(plan, trees, live);
    Switch way;
    try (OpenTree tree = new OpenTree(set.path(), steps);
        OpenTree home = new OpenTree(own, steps)) {
      way = new Switch(set.path(), live, plan, trees, staged, aside, outgoing, tree, home);
      way.run();
    }
    NativeFiles.sync(own);
    marks.end(new Mark(next.version(), way.abandoned(), next.manifest()));
    history.observe(incoming, merged.byPath());
    Files.deleteIfExists(planFile);
    staged.delete();
    aside.prune(set.keep());
    return way.putAside();
  }

  /**
   * Records the local deletions, owner changes and mode changes that a switch will undo, before the
   * switch changes any file.
   */
  private void reportUndone(SwitchPlan plan, Switch.Trees trees, Found live) throws IOException {
    long held = trees.base().version();
    // The member that published a first version did have that version's files, although its
    // directory has no version marker.
    boolean authored = held == 0 && plan.preserveBase();
    Map<String, TreeEntry> base = (authored ? trees.incoming() : trees.base().manifest()).byPath();
    Map<String, TreeEntry> merged = trees.merged().byPath();
    Map<String, TreeEntry> unfinished = trees.unfinished().byPath();
    Map<String, String> local = UndoneChanges.find(base, live.entries, merged);
    local.keySet().removeIf(path -> Snapshot.isAtOrBelow(live.strange, path));
    if (!unfinished.isEmpty()) {
      local
          .entrySet()
          .removeIf(
              each -> each.getValue().equals(UndoneChanges.state(unfinished.get(each.getKey()))));
    }
    if (plan.cause() == Cause.LAST_KNOWN || plan.cause() == Cause.REPLACED) {
      // The operator explicitly requested these files, so restoring a deleted file is not a
      // conflict.
      local.values().removeIf(UndoneChanges.DELETED::equals);
    }
    Cause cause = plan.cause().merges() ? Cause.CONFLICT : plan.cause();
    aside.reportUndone(local, cause, held, plan.version());
    if (plan.version() > held) {
      Map<String, String> remote = UndoneChanges.find(base, trees.incoming().byPath(), merged);
      // Skip paths that were also deleted locally and then created again, because the new file
      // supersedes the remote deletion.
      remote.keySet().removeIf(history::wasDeleted);
      aside.reportUndone(remote, Cause.EDITED_HERE, held, plan.version());
    }
    aside.sync();
  }

  /** See {@link io.ssyncd.files.LocalTree#preserveRolledBack}. */
  void preserveRolledBack(long version, Manifest rolledBack, Manifest before) throws IOException {
    Mark held = marks.live();
    Map<String, TreeEntry> live = read(held).entries;
    Map<String, TreeEntry> base = reader.selected(before).byPath();
    Map<String, TreeEntry> edited = reader.selected(rolledBack).byPath();
    makeOwn();
    aside.reportUndone(
        UndoneChanges.find(base, edited, live), Cause.ROLLED_BACK, version, held.version());
    Set<String> preserved = aside.preservedOf(edited);
    StagedTree staged = new StagedTree(own, version, blobs, steps);
    Path made = own.resolve(StagedTree.MADE);
    try {
      for (TreeEntry entry : edited.values()) {
        String path = entry.path();
        if (entry.type() != TreeEntry.Type.DIRECTORY
            && !Merge.sameContent(entry, base.get(path))
            && !Merge.sameContent(entry, live.get(path))
            && !preserved.contains(path)) {
          if (entry.type() == TreeEntry.Type.FILE
              && !blobs.has(Objects.requireNonNull(entry.hash()))) {
            log.warn(
                "File set {}: cannot save {} from version {} as a conflict copy, because its stored"
                    + " content is missing.",
                set.name(),
                path,
                version);
            continue;
          }
          staged.make(entry);
          aside.keep(made, path, Cause.ROLLED_BACK, version, held.version());
          Files.delete(made);
        }
      }
    } finally {
      aside.sync();
    }
  }

  /**
   * Marks a version that was published from the live directory as installed. Modification times are
   * truncated to milliseconds, to match those on the other members.
   */
  void acknowledge(long version, Manifest ours, @Nullable Found found) throws IOException {
    Mark next = new Mark(version, marks.live().abandoned(), ours);
    try (OpenTree tree = new OpenTree(set.path(), steps)) {
      Found live = found == null ? read(next) : found;
      for (TreeEntry entry : ours.entries()) {
        Stat is = live.stats.get(entry.path());
        if (is != null && entry.equals(live.entries.get(entry.path()))) {
          tree.setTime(entry, is);
        }
      }
    }
    makeOwn();
    marks.end(next);
    new StagedTree(own, version, blobs, steps).delete();
  }
}
