package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Snapshot;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Destroys old generations of a ZFS dataset, together with the bookmarks and removed child datasets
 * that are no longer needed.
 */
final class ZfsPruning {
  private static final Logger log = LoggerFactory.getLogger(ZfsPruning.class);

  private final ZfsPool pool;
  private final List<ZfsPart> tree;
  private final List<Snapshot> held;
  private final @Nullable Duplicate duplicate;

  /** The snapshots that have clones, such as preserved copies. */
  private final Set<String> origins;

  /** A snapshot of the live dataset that was found to equal its base. */
  record Duplicate(GenerationName name, GenerationName base) {}

  /**
   * Creates a pruning run. The caller must have just invalidated the pool's cached listings, so
   * that all deletion proofs use current data.
   */
  ZfsPruning(ZfsPool pool, List<Snapshot> held, @Nullable Duplicate duplicate) throws IOException {
    this.pool = pool;
    this.tree = pool.set();
    this.held = held;
    this.duplicate = duplicate;
    this.origins = pool.origins();
  }

  /** See {@link io.ssyncd.data.DataDriver#prune}. */
  void run(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException {
    if (tree.isEmpty()) {
      return;
    }
    Set<GenerationName> kept = generations(tree.subList(0, 1));
    kept.removeAll(gone);
    long newest = kept.stream().mapToLong(GenerationName::number).max().orElse(0);
    List<GenerationName> oldestFirst = new ArrayList<>(generations(tree));
    oldestFirst.sort(Comparator.comparingLong(GenerationName::number));
    for (GenerationName name : oldestFirst) {
      // Also prune generations that only some child datasets have, because a later pull superseded
      // their incomplete transfer.
      if (gone.contains(name) || (!kept.contains(name) && name.number() < newest)) {
        DeletionProof proof = proof(name);
        if (proof.holds()) {
          destroy(name, proof, bases.contains(name) && pool.isOpenZfs());
        } else {
          new ZfsAside(pool).keepSnapshots(tree, name, proof);
        }
      }
    }
    for (Mark bookmark : tree.stream().flatMap(part -> part.bookmarks().stream()).toList()) {
      if (bookmark.generation().filter(name -> !bases.contains(name)).isPresent()) {
        pool.zfs.destroy(DeletionProof.bookmark(bookmark.name()), "destroy", bookmark.name());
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
        destroyDeleted(deleted);
      }
    }
  }

  private DeletionProof proof(GenerationName name) {
    if (duplicate != null && duplicate.name().equals(name)) {
      GenerationName base = duplicate.base();
      return DeletionProof.duplicate(
          name.snapshot(),
          tree.stream()
              .anyMatch(part -> part.snapshot(name).isPresent() && part.snapshot(base).isEmpty()));
    }
    return tree.get(0).snapshot(name).isPresent()
        ? DeletionProof.superseded(name, held)
        : superseded(name);
  }

  /**
   * Returns the deletion proof for a generation that only child datasets have, but not the top
   * dataset.
   */
  private DeletionProof superseded(GenerationName name) {
    List<Snapshot> line = new ArrayList<>(List.of(new Snapshot(name, "", 0)));
    line.addAll(held);
    return DeletionProof.superseded(name, line);
  }

  /**
   * Destroys a child that was removed from the live dataset. If the child has unreplicated data, it
   * becomes a preserved copy instead.
   */
  private void destroyDeleted(List<ZfsPart> parts) throws IOException {
    String top = parts.get(0).name();
    GenerationName last =
        Collections.max(generations(parts), Comparator.comparingLong(GenerationName::number));
    DeletionProof proof =
        superseded(last)
            .unless(
                generations(parts).stream().anyMatch(each -> each.epoch() == 0),
                "it has a snapshot that ssyncd never registered for replication");
    for (ZfsPart part : parts) {
      proof = proof.unless(new ZfsDeletion(pool).changes(part));
    }
    if (proof.holds()) {
      destroyUnlessHeld(top, proof);
    } else {
      log.warn("{} becomes a preserved copy: {}.", top, proof);
      pool.setAside(top, last.epoch());
    }
  }

  /**
   * Returns whether every dataset has at least one ssyncd snapshot and no snapshots of other tools.
   */
  static boolean isAllOurs(List<ZfsPart> parts) {
    return parts.stream()
        .allMatch(part -> !part.ours().isEmpty() && part.ours().equals(part.snapshots()));
  }

  private void destroy(GenerationName name, DeletionProof proof, boolean leaveBookmark)
      throws IOException {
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
    for (ZfsPart part :
        tree) { // Destroy each subtree separately, because zfs-fuse does not recurse from a dataset
                // that lacks
      // the snapshot.
      if (part.snapshot(name).isPresent() && done.stream().noneMatch(part.name()::startsWith)) {
        destroyUnlessHeld(part.at(name), proof);
        done.add(part.name() + "/");
      }
    }
  }

  /**
   * Destroys a snapshot or dataset recursively. If a backup tool or a running transfer holds it, it
   * is skipped until a later run.
   */
  private void destroyUnlessHeld(String what, DeletionProof proof) throws IOException {
    try {
      pool.zfs.destroy(proof, "destroy", "-r", what);
    } catch (DataException e) {
      if (DataException.reasonOf(e) != DataException.Reason.BUSY) {
        throw e;
      }
      log.debug("{} is held or in use, so it will be destroyed later.", what, e);
    }
  }

  private static Set<GenerationName> generations(List<ZfsPart> parts) {
    return parts.stream()
        .flatMap(part -> part.snapshots().stream())
        .flatMap(each -> each.generation().stream())
        .collect(Collectors.toCollection(HashSet::new));
  }
}
