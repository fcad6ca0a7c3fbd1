package io.ssyncd.files.tree;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.EditHistory;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.Merge;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeRules;
import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Has a version take the live tree's place, and remembers that, whatever comes between. */
final class Switching {
  private static final Logger log = LoggerFactory.getLogger(Switching.class);

  private static final int MOST_NAMED = 20;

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

  /** Never makes the tree's directory: its disk may not be mounted. */
  void makeOwn() throws IOException {
    if (!Files.isDirectory(own, LinkOption.NOFOLLOW_LINKS)) {
      Path unused = Files.createDirectory(own, OWNERS_ALONE);
    }
    Acls.makePrivate(set.path(), TreeRules.OWN);
    // If the set is a git checkout, "git add" and "git clean" must not touch the copies.
    Path ignore = own.resolve(".gitignore");
    if (!Files.exists(ignore, LinkOption.NOFOLLOW_LINKS)) {
      OwnFiles.write(ignore, "*\n");
    }
  }

  /** Remembers the local edits that a reading found. */
  void observe(Found found) throws IOException {
    if (!marks.areBetween()) {
      history.observe(marks.live().manifest().byPath(), found.entries);
    }
  }

  /**
   * Goes to a version, from wherever the tree is.
   *
   * @param found what is there, if that is known. What a switch replaces or deletes it looks at
   *     itself; an edit of another file stays, as one that comes a moment later
   * @return whether something was put aside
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
        cause = Cause.INTERRUPTED; // A merge would take the other version's files for edits.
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
      return reader.read(false, next.abandoned());
    } catch (RefusedException e) {
      throw new IOException(e.getMessage(), e); // the directory is gone
    }
  }

  /** Ends what was begun before a crash. */
  void end() throws IOException {
    if (marks.areGone()) {
      makeOwn();
      marks.restore();
      aside.sync();
    }
    Mark coming = marks.journal().orElse(null);
    if (coming != null) {
      log.info("{}: the switch to version {} is ended", set.name(), coming.version());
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
    Switch way;
    try (OpenTree tree = new OpenTree(set.path(), steps);
        OpenTree home = new OpenTree(own, steps)) {
      way = new Switch(set.path(), live, plan, trees, staged, aside, tree, home);
      way.run();
    }
    NativeFiles.sync(own);
    marks.end(new Mark(next.version(), way.abandoned(), next.manifest()));
    history.observe(incoming, merged.byPath());
    Files.deleteIfExists(planFile);
    staged.delete();
    aside.prune(set.keep());
    if (!way.undone().isEmpty()) {
      log.warn(
          "{}: version {} undoes what was deleted here, or given another owner or mode: {}",
          set.name(),
          next.version(),
          way.undone().subList(0, Math.min(MOST_NAMED, way.undone().size())));
    }
    return way.putAside();
  }

  /** Times become those of the other members, which know milliseconds. */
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
