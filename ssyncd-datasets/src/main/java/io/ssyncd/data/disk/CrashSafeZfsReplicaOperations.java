package io.ssyncd.data.disk;

import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renames, rolls back and replaces the datasets of a ZFS replica in a crash-safe way.
 *
 * <p>Each change needs several {@code zfs} commands, so its goal is first recorded in a dataset
 * name or in ZFS properties. For example, a rollback of {@code www} begins by renaming it to {@code
 * www.to-SNAPSHOT}. {@link #finishPendingRollbackOrReceive} reads the goal and does the rest,
 * either immediately or after a crash.
 */
final class CrashSafeZfsReplicaOperations {
  private static final Logger log = LoggerFactory.getLogger(CrashSafeZfsReplicaOperations.class);

  /**
   * The ZFS property that marks an old replica which was replaced as a whole and kept for the
   * operator. Its value is {@link #LATEST} on the most recently replaced replica, and {@link
   * #EARLIER} on the others.
   */
  private static final String REPLACED_PROPERTY = "ssyncd:replaced";

  private static final String LATEST = "latest";
  private static final String EARLIER = "earlier";

  private final ZfsPool pool;
  private final ZfsCleanup deletion;
  private final ZfsOrBtrfsCommandRunner zfs;
  private final String rewindPrefix;

  CrashSafeZfsReplicaOperations(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
    this.deletion = new ZfsCleanup(pool);
    this.rewindPrefix = pool.replica + ".to-";
  }

  /**
   * Rolls the replica back to the given snapshot without losing newer data. The current replica is
   * kept for the operator as a preserved copy, and a clone of the snapshot becomes the new replica.
   */
  void rollBackReplicaPreservingNewerData(GenerationName targetSnapshot, long epoch)
      throws IOException {
    zfs.run("rename", pool.replica, rewindPrefix + targetSnapshot.snapshotName());
    finishPendingRollbackOrReceive(epoch);
  }

  /**
   * Keeps the entire replica for the operator, by renaming it to a preserved copy. Marks that copy
   * as the newest former replica.
   */
  void preserveEntireReplica(long epoch) throws IOException {
    for (String earlier : listPreservedReplicas()) {
      zfs.run("set", REPLACED_PROPERTY + "=" + EARLIER, earlier);
    }
    zfs.run("set", REPLACED_PROPERTY + "=" + LATEST, pool.replica);
    pool.renameToPreservedCopy(pool.replica, epoch);
  }

  /**
   * Returns the names of the former replicas that were replaced as a whole and are kept as
   * preserved copies until an operator drops them.
   */
  List<String> listPreservedReplicas() throws IOException {
    List<String> replaced = new ArrayList<>();
    for (String name : pool.listReplicaAndPreservedCopyNames()) {
      String dataset = pool.copies + "/" + name;
      if (pool.copyNames.isPreservedCopyName(name)
          && !pool.getProperty(REPLACED_PROPERTY, dataset).equals("-")) {
        replaced.add(dataset);
      }
    }
    return replaced;
  }

  /**
   * Returns the datasets in the newest preserved copy that {@link #preserveEntireReplica} made, or
   * an empty list if there is none.
   */
  List<ZfsDatasetInfo> listDatasetsOfLastPreservedReplica() throws IOException {
    for (String dataset : listPreservedReplicas()) {
      if (pool.getProperty(REPLACED_PROPERTY, dataset).equals(LATEST)) {
        return pool.listTree(dataset);
      }
    }
    return List.of();
  }

  /**
   * Renames the datasets that belong to a received snapshot to their final paths in the replica.
   * Moves all other datasets out of the replica.
   *
   * @param name the name of the received snapshot
   * @param targetPaths maps each dataset's current name to its final path in the replica
   */
  void renameReceivedDatasetsToFinalPaths(
      GenerationName name, Map<String, String> targetPaths, long epoch) throws IOException {
    for (Map.Entry<String, String> part : targetPaths.entrySet()) {
      zfs.run(
          "set",
          ZfsPool.TARGET_PATH_PROPERTY + "=." + part.getValue(),
          part.getKey() + "@" + name.snapshotName());
    }
    zfs.run("set", ZfsPool.COMPLETE_PROPERTY + "=" + name.snapshotName(), pool.incoming);
    finishPendingRollbackOrReceive(epoch);
  }

  void finishPendingRollbackOrReceive(long epoch) throws IOException {
    for (String name : pool.listReplicaAndPreservedCopyNames()) {
      String dataset = pool.copies + "/" + name;
      if (dataset.startsWith(rewindPrefix)) {
        cloneReplicaAtGeneration(
            dataset,
            GenerationName.fromSnapshotName(dataset.substring(rewindPrefix.length()))
                .orElseThrow());
        pool.renameToPreservedCopy(dataset, epoch);
      } else if (dataset.equals(pool.incoming)) {
        Optional<GenerationName> complete =
            GenerationName.fromSnapshotName(pool.getProperty(ZfsPool.COMPLETE_PROPERTY, dataset));
        if (complete.isPresent()) {
          moveMisplacedDatasetsOutOfReplica(complete.get(), epoch);
          moveDatasetsFromStagingAreaToReplica(complete.get());
          deletion.destroyOrPreserveHalfReceivedDatasets(epoch);
        }
      }
    }
  }

  /**
   * Creates the new replica by cloning the given snapshot of each dataset in the old replica. Then
   * runs {@code zfs promote} on each clone, so that the clone takes over that snapshot and all
   * earlier ones, and can receive incremental streams.
   */
  private void cloneReplicaAtGeneration(String formerReplicaName, GenerationName generation)
      throws IOException {
    for (ZfsDatasetInfo part : pool.listTree(formerReplicaName)) {
      String clone = pool.replica + part.path();
      if (part.snapshot(generation).isEmpty()
          || !pool.exists(clone.substring(0, clone.lastIndexOf('/')))) {
        continue;
      }
      if (!pool.exists(clone)) {
        List<String> command = new ArrayList<>(List.of("clone"));
        part.propertiesToSetOnReplica()
            .forEach((name, value) -> command.addAll(List.of("-o", name + "=" + value)));
        command.addAll(List.of(part.snapshotName(generation), clone));
        zfs.run(command);
      }
      zfs.run("promote", clone);
    }
    for (ZfsDatasetInfo part : pool.listTree(formerReplicaName)) {
      if (pool.exists(pool.replica + part.path())) {
        new ZfsHostSpecificPropertyCopier(zfs)
            .transferHostSpecificProperties(part.name(), pool.replica + part.path());
      }
    }
  }

  /**
   * Moves each misplaced dataset, with its descendants, out of the replica. A dataset is misplaced
   * if the received snapshot has it at another path, or does not contain it.
   */
  private void moveMisplacedDatasetsOutOfReplica(GenerationName name, long epoch)
      throws IOException {
    Set<String> staying = new HashSet<>(Set.of(pool.copies));
    Deque<ZfsDatasetInfo> leaving = new ArrayDeque<>();
    Set<String> notInGeneration = new HashSet<>();
    for (ZfsDatasetInfo part : pool.listTree(pool.replica)) {
      Optional<String> targetPath = part.snapshot(name).map(SnapshotOrBookmark::targetPath);
      if (targetPath.isEmpty()) {
        notInGeneration.add(part.name());
      }
      if (targetPath.equals(Optional.of(part.path()))
          && staying.contains(parentDatasetName(part))) {
        staying.add(part.name());
      } else {
        leaving.push(part);
      }
    }
    for (ZfsDatasetInfo part : leaving) {
      if (!notInGeneration.contains(part.name())) {
        zfs.run("rename", part.name(), pool.incoming + "/" + part.guid());
      } else if (part.path().isEmpty()) {
        preserveEntireReplica(epoch);
      } else if (!notInGeneration.contains(parentDatasetName(part))) {
        detachDeletedChildDataset(part, epoch);
      }
    }
  }

  /**
   * Removes a child dataset from the replica, because the leader no longer has that child. The
   * child is only renamed here, and snapshot pruning destroys it later. A child with local changes
   * is kept for the operator instead.
   */
  private void detachDeletedChildDataset(ZfsDatasetInfo deletedChild, long epoch)
      throws IOException {
    for (ZfsDatasetInfo part : pool.listTree(deletedChild.name())) {
      List<String> changes = deletion.findUnsnapshottedChanges(part);
      if (!changes.isEmpty()) {
        log.warn(
            "ssyncd keeps {} as a preserved copy, which is not replicated, because {}.",
            deletedChild.name(),
            String.join(", and ", changes));
        pool.renameToPreservedCopy(deletedChild.name(), epoch);
        return;
      }
    }
    zfs.run(
        "rename",
        deletedChild.name(),
        pool.copies
            + "/"
            + pool.copyNames.nameForRemovedChildDataset(
                epoch, pool.listReplicaAndPreservedCopyNames()));
  }

  private void moveDatasetsFromStagingAreaToReplica(GenerationName name) throws IOException {
    SortedMap<String, String> byTargetPath = new TreeMap<>();
    for (ZfsDatasetInfo part : pool.listTree(pool.incoming)) {
      part.snapshot(name)
          .map(SnapshotOrBookmark::targetPath)
          .ifPresent(targetPath -> byTargetPath.put(targetPath, part.name()));
    }
    for (Map.Entry<String, String> part : byTargetPath.entrySet()) {
      zfs.run("rename", part.getValue(), pool.replica + part.getKey());
    }
  }

  private static String parentDatasetName(ZfsDatasetInfo dataset) {
    return dataset.name().substring(0, dataset.name().lastIndexOf('/'));
  }
}
