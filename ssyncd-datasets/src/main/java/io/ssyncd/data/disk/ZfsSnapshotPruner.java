package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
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
 * Destroys old replicated snapshots of a ZFS dataset. Also destroys bookmarks, and replicas of
 * child datasets that were deleted on the leader, once they are no longer needed.
 */
final class ZfsSnapshotPruner {
  private static final Logger log = LoggerFactory.getLogger(ZfsSnapshotPruner.class);

  private final ZfsPool pool;
  private final List<ZfsDatasetInfo> tree;
  private final List<DatasetSnapshot> localSnapshots;
  private final @Nullable UnchangedSnapshot duplicate;

  /**
   * The names of the snapshots that have ZFS clones, and therefore must not be destroyed. A clone
   * may be a preserved copy, in which ssyncd keeps unreplicated data for the operator.
   */
  private final Set<String> origins;

  /** A new snapshot whose data equals that of the previous snapshot. */
  record UnchangedSnapshot(GenerationName name, GenerationName identicalPreviousSnapshot) {}

  /**
   * Creates a pruner for a single run. The caller must have just cleared the cached output of
   * {@code zfs} queries, so that the pruner decides from current data what is safe to delete.
   */
  ZfsSnapshotPruner(
      ZfsPool pool, List<DatasetSnapshot> localSnapshots, @Nullable UnchangedSnapshot duplicate)
      throws IOException {
    this.pool = pool;
    this.tree = pool.listLocalDatasetTree();
    this.localSnapshots = localSnapshots;
    this.duplicate = duplicate;
    this.origins = pool.listSnapshotsWithClones();
  }

  /**
   * Destroys the obsolete snapshot generations, and leaves bookmarks for those that other members
   * need as incremental bases. See {@link io.ssyncd.data.DatasetDriver#pruneSnapshots}.
   */
  void pruneSnapshots(Set<GenerationName> obsolete, Set<GenerationName> incrementalBasesToBookmark)
      throws IOException {
    if (tree.isEmpty()) {
      return;
    }
    Set<GenerationName> retained = generationNamesOfAllSnapshots(tree.subList(0, 1));
    retained.removeAll(obsolete);
    long newest = retained.stream().mapToLong(GenerationName::number).max().orElse(0);
    List<GenerationName> oldestFirst = new ArrayList<>(generationNamesOfAllSnapshots(tree));
    oldestFirst.sort(Comparator.comparingLong(GenerationName::number));
    for (GenerationName name : oldestFirst) {
      // Also prune old snapshots that exist on child datasets but not on the top-level dataset. An
      // interrupted transfer left them behind, and a later transfer has superseded them.
      if (obsolete.contains(name) || (!retained.contains(name) && name.number() < newest)) {
        DeletionSafetyProof proof = proveSnapshotIsSafeToDelete(name);
        if (proof.allowsDeletion()) {
          destroy(name, proof, incrementalBasesToBookmark.contains(name) && pool.isOpenZfs());
        } else {
          new ZfsPreservedCopies(pool).preserveSnapshots(tree, name, proof);
        }
      }
    }
    for (SnapshotOrBookmark bookmark :
        tree.stream().flatMap(part -> part.bookmarks().stream()).toList()) {
      if (bookmark
          .generation()
          .filter(name -> !incrementalBasesToBookmark.contains(name))
          .isPresent()) {
        pool.zfs.destroy(
            DeletionSafetyProof.forZfsBookmark(bookmark.name()), "destroy", bookmark.name());
      }
    }
    for (String name :
        pool.listReplicaAndPreservedCopyNames().stream()
            .filter(pool.copyNames::isCopyOfRemovedChildDataset)
            .toList()) {
      pool.invalidateCache();
      List<ZfsDatasetInfo> deleted = pool.listTree(pool.copies + "/" + name);
      if (haveOnlySsyncdSnapshots(deleted)
          && Collections.disjoint(generationNamesOfAllSnapshots(deleted), retained)
          && deleted.stream()
              .flatMap(part -> part.snapshots().stream())
              .noneMatch(each -> origins.contains(each.name()))) {
        destroyOrPreserveRemovedChildDataset(deleted);
      }
    }
  }

  private DeletionSafetyProof proveSnapshotIsSafeToDelete(GenerationName name) {
    if (duplicate != null && duplicate.name().equals(name)) {
      GenerationName base = duplicate.identicalPreviousSnapshot();
      return DeletionSafetyProof.forDataUnchangedSinceSnapshot(
          name.snapshotName(),
          tree.stream()
              .anyMatch(part -> part.snapshot(name).isPresent() && part.snapshot(base).isEmpty()));
    }
    return tree.get(0).snapshot(name).isPresent()
        ? DeletionSafetyProof.forSupersededSnapshot(name, localSnapshots)
        : proveChildDatasetSnapshotIsSafeToDelete(name);
  }

  /**
   * Checks whether a snapshot that exists only on child datasets, and not on the top-level dataset,
   * is safe to delete. It is safe only if a later snapshot on this disk supersedes it.
   */
  private DeletionSafetyProof proveChildDatasetSnapshotIsSafeToDelete(GenerationName name) {
    List<DatasetSnapshot> line = new ArrayList<>(List.of(new DatasetSnapshot(name, "", 0)));
    line.addAll(localSnapshots);
    return DeletionSafetyProof.forSupersededSnapshot(name, line);
  }

  /**
   * Destroys the local replica of a child dataset that was deleted on the leader. If the replica
   * has unreplicated data, it is kept as a preserved copy instead.
   */
  private void destroyOrPreserveRemovedChildDataset(List<ZfsDatasetInfo> childAndDescendants)
      throws IOException {
    String top = childAndDescendants.get(0).name();
    GenerationName last =
        Collections.max(
            generationNamesOfAllSnapshots(childAndDescendants),
            Comparator.comparingLong(GenerationName::number));
    DeletionSafetyProof proof =
        proveChildDatasetSnapshotIsSafeToDelete(last)
            .forbidDeletionIf(
                generationNamesOfAllSnapshots(childAndDescendants).stream()
                    .anyMatch(each -> each.epoch() == 0),
                "it has a snapshot that ssyncd never registered for replication");
    for (ZfsDatasetInfo part : childAndDescendants) {
      proof = proof.withReasonsToKeep(new ZfsCleanup(pool).findUnsnapshottedChanges(part));
    }
    if (proof.allowsDeletion()) {
      destroyUnlessBusy(top, proof);
    } else {
      log.warn("{} becomes a preserved copy: {}.", top, proof);
      pool.renameToPreservedCopy(top, last.epoch());
    }
  }

  /**
   * Returns whether every dataset has at least one ssyncd snapshot and no snapshots of other tools.
   */
  static boolean haveOnlySsyncdSnapshots(List<ZfsDatasetInfo> datasets) {
    return datasets.stream()
        .allMatch(
            part ->
                !part.ssyncdSnapshots().isEmpty()
                    && part.ssyncdSnapshots().equals(part.snapshots()));
  }

  private void destroy(GenerationName name, DeletionSafetyProof proof, boolean leaveBookmark)
      throws IOException {
    if (tree.stream().anyMatch(part -> origins.contains(part.snapshotName(name)))) {
      return;
    }
    for (ZfsDatasetInfo part : tree) {
      String bookmark = part.name() + "#" + name.snapshotName();
      if (leaveBookmark
          && part.snapshot(name).isPresent()
          && part.bookmarks().stream().noneMatch(each -> each.name().equals(bookmark))) {
        pool.zfs.run("bookmark", part.snapshotName(name), bookmark);
      }
    }
    List<String> done = new ArrayList<>();
    // Run a separate recursive destroy for each subtree that has the snapshot, because "zfs
    // destroy -r" on zfs-fuse does not recurse from a dataset that lacks the snapshot.
    for (ZfsDatasetInfo part : tree) {
      if (part.snapshot(name).isPresent() && done.stream().noneMatch(part.name()::startsWith)) {
        destroyUnlessBusy(part.snapshotName(name), proof);
        done.add(part.name() + "/");
      }
    }
  }

  /**
   * Destroys a snapshot or dataset recursively. If a backup tool or a running transfer holds it, it
   * is skipped until a later run.
   */
  private void destroyUnlessBusy(String target, DeletionSafetyProof proof) throws IOException {
    try {
      pool.zfs.destroy(proof, "destroy", "-r", target);
    } catch (DatasetException e) {
      if (DatasetException.reasonOf(e) != DatasetException.FailureReason.BUSY) {
        throw e;
      }
      log.debug("{} is held or in use, so it will be destroyed later.", target, e);
    }
  }

  private static Set<GenerationName> generationNamesOfAllSnapshots(List<ZfsDatasetInfo> datasets) {
    return datasets.stream()
        .flatMap(part -> part.snapshots().stream())
        .flatMap(each -> each.generation().stream())
        .collect(Collectors.toCollection(HashSet::new));
  }
}
