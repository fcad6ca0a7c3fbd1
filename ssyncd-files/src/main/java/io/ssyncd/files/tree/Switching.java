package io.ssyncd.files.tree;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeRules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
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
  }

  /** Never makes the tree's directory: its disk may not be mounted. */
  void makeOwn() throws IOException {
    if (!Files.isDirectory(own, LinkOption.NOFOLLOW_LINKS)) {
      Path unused = Files.createDirectory(own, OWNERS_ALONE);
    }
    Acls.makePrivate(set.path(), TreeRules.OWN);
  }

  /**
   * Goes to a version, from wherever the tree is.
   *
   * @param before what the tree was, where edits begin; null for the version that it is at
   * @param found what is there, if that is known. What a switch replaces or deletes it looks at
   *     itself; an edit of another file stays, as one that comes a moment later
   * @return whether something was put aside
   */
  boolean go(long version, Manifest next, @Nullable Manifest before, @Nullable Found found)
      throws IOException {
    Mark held = marks.live();
    Manifest unfinished = marks.journal().orElse(Mark.NONE).manifest();
    Mark coming = new Mark(version, held.abandoned(), next);
    makeOwn();
    marks.begin(coming);
    return go(coming, List.of(before == null ? held.manifest() : before, unfinished), found);
  }

  /** Ends what was begun before a crash. */
  void end() throws IOException {
    if (marks.areGone()) {
      makeOwn();
      marks.restore();
    }
    Mark coming = marks.journal().orElse(null);
    if (coming != null) {
      log.info("{}: the switch to version {} is ended", set.name(), coming.version());
      boolean unused = go(coming, List.of(marks.live().manifest()), null);
    }
  }

  private boolean go(Mark next, List<Manifest> before, @Nullable Found found) throws IOException {
    StagedTree staged = new StagedTree(own, next.version(), blobs, steps);
    Switch way;
    try (OpenTree tree = new OpenTree(set.path(), steps);
        OpenTree home = new OpenTree(own, steps)) {
      Found live = found == null ? reader.read(false, next.abandoned()) : found;
      Mark selected = new Mark(next.version(), next.abandoned(), reader.selected(next.manifest()));
      way = new Switch(set.path(), live, selected, before, staged, aside, tree, home);
      way.run();
    } catch (RefusedException e) {
      throw new IOException(e.getMessage(), e); // the directory is gone
    }
    NativeFiles.sync(own);
    marks.end(new Mark(next.version(), way.abandoned(), next.manifest()));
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
      Found live = found == null ? reader.read(false, next.abandoned()) : found;
      for (TreeEntry entry : ours.entries()) {
        Stat is = live.stats.get(entry.path());
        if (is != null && entry.equals(live.entries.get(entry.path()))) {
          tree.setTime(entry, is);
        }
      }
    } catch (RefusedException e) {
      throw new IOException(e.getMessage(), e); // the directory is gone
    }
    makeOwn();
    marks.end(next);
    new StagedTree(own, version, blobs, steps).delete();
  }
}
