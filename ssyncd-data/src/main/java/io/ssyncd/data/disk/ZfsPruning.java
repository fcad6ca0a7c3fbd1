package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Destroys generations of a set, with the bookmarks and deleted parts that nobody needs then. */
final class ZfsPruning {
  private static final Logger log = LoggerFactory.getLogger(ZfsPruning.class);

  private final ZfsPool pool;
  private final List<ZfsPart> tree;

  /** Snapshots that have clones, such as what was set aside. */
  private final Set<String> origins;

  ZfsPruning(ZfsPool pool, List<ZfsPart> tree) throws IOException {
    this.pool = pool;
    this.tree = tree;
    this.origins =
        new HashSet<>(pool.listing("list", "-Hr", "-t", "filesystem", "-o", "origin", pool.name()));
  }

  /** See {@link io.ssyncd.data.DataDriver#prune}. */
  void run(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException {
    if (tree.isEmpty()) {
      return;
    }
    Set<GenerationName> kept = generations(tree.subList(0, 1));
    kept.removeAll(gone);
    long newest = kept.stream().mapToLong(GenerationName::number).max().orElse(0);
    for (GenerationName name : generations(tree)) {
      // Also what only some parts have, of a pull that a later one has overtaken.
      if (gone.contains(name) || (!kept.contains(name) && name.number() < newest)) {
        destroy(name, bases.contains(name) && pool.isOpenZfs());
      }
    }
    for (Mark bookmark : tree.stream().flatMap(part -> part.bookmarks().stream()).toList()) {
      if (bookmark.generation().filter(name -> !bases.contains(name)).isPresent()) {
        pool.zfs.run("destroy", bookmark.name());
      }
    }
    for (String name : pool.names().stream().filter(pool.aside::isGone).toList()) {
      pool.listAnew();
      List<ZfsPart> deleted = pool.tree(pool.copies + "/" + name);
      if (isAllOurs(deleted)
          && Collections.disjoint(generations(deleted), kept)
          && deleted.stream()
              .flatMap(part -> part.snapshots().stream())
              .noneMatch(each -> origins.contains(each.name()))) {
        destroyUnlessHeld(pool.copies + "/" + name);
      }
    }
  }

  /** Whether these came as copies, and nobody else keeps snapshots of them. */
  static boolean isAllOurs(List<ZfsPart> parts) {
    return parts.stream()
        .allMatch(part -> !part.ours().isEmpty() && part.ours().equals(part.snapshots()));
  }

  private void destroy(GenerationName name, boolean leaveBookmark) throws IOException {
    if (tree.stream().anyMatch(part -> origins.contains(part.at(name)))) {
      return;
    }
    for (ZfsPart part : tree) {
      String bookmark = part.name() + "#" + name.snapshot();
      if (leaveBookmark
          && part.snapshot(name).isPresent()
          && part.bookmarks().stream().noneMatch(each -> each.name().equals(bookmark))) {
        pool.zfs.run("bookmark", part.at(name), bookmark);
      }
    }
    List<String> done = new ArrayList<>();
    for (ZfsPart part : tree) { // zfs-fuse does not descend from a snapshot that is not there
      if (part.snapshot(name).isPresent() && done.stream().noneMatch(part.name()::startsWith)) {
        destroyUnlessHeld(part.at(name));
        done.add(part.name() + "/");
      }
    }
  }

  /** What a backup program or a running stream holds goes another time, and keeps nothing else. */
  private void destroyUnlessHeld(String what) throws IOException {
    try {
      pool.zfs.run("destroy", "-r", what);
    } catch (DataException e) {
      if (DataException.reasonOf(e) != DataException.Reason.BUSY) {
        throw e;
      }
      log.debug("{} stays", what, e);
    }
  }

  private static Set<GenerationName> generations(List<ZfsPart> parts) {
    return parts.stream()
        .flatMap(part -> part.snapshots().stream())
        .flatMap(each -> each.generation().stream())
        .collect(Collectors.toCollection(HashSet::new));
  }
}
