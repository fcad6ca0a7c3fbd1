package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Discards the remains of incomplete ZFS transfers, and checks whether a ZFS dataset has
 * unreplicated data that must not be destroyed.
 */
final class ZfsCleanup {
  private static final Logger log = LoggerFactory.getLogger(ZfsCleanup.class);

  private final ZfsPool pool;
  private final ZfsOrBtrfsCommandRunner zfs;

  ZfsCleanup(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
  }

  /**
   * Discards a dataset's partially received stream. Its snapshots and current contents are
   * unaffected.
   */
  void discardPartiallyReceivedStream(ZfsDatasetInfo dataset) throws IOException {
    pool.invalidateCache();
    // Run "zfs receive -A" only if the partially received stream still exists. A failed "zfs
    // receive" may already have removed that stream, or even the dataset that it was creating.
    if (pool.exists(dataset.name())
        && !pool.getProperty("receive_resume_token", dataset.name()).equals("-")) {
      zfs.destroy(
          DeletionSafetyProof.forIncompleteTransferOrSnapshot(dataset.name()),
          "receive",
          "-A",
          dataset.name());
    }
  }

  /**
   * Destroys the datasets that an interrupted transfer left in the staging area, where new datasets
   * are received. If any of them holds data that did not come from that transfer, nothing is
   * destroyed. The entire staging area then becomes a preserved copy.
   */
  void destroyOrPreserveHalfReceivedDatasets(long epoch) throws IOException {
    if (!pool.exists(pool.incoming)) {
      return;
    }
    pool.invalidateCache();
    List<ZfsDatasetInfo> replicaTree = pool.listTree(pool.replica);
    Set<String> origins = pool.listSnapshotsWithClones();
    DeletionSafetyProof proof = DeletionSafetyProof.forIncompleteTransferOrSnapshot(pool.incoming);
    for (ZfsDatasetInfo part : pool.listTree(pool.incoming)) {
      proof =
          proof
              .withReasonsToKeep(describeHeldOrClonedSnapshots(part.snapshots(), origins))
              .withReasonsToKeep(findReasonsToKeepSnapshots(part.ssyncdSnapshots(), replicaTree));
      proof =
          part.path().isEmpty()
              ? proof.forbidDeletionIf(
                  part.localProperties().contains("mountpoint"),
                  "its ZFS mountpoint property has been set")
              : proof.withReasonsToKeep(findUnsnapshottedChanges(part));
    }
    if (proof.allowsDeletion()) {
      zfs.destroy(proof, "destroy", "-r", pool.incoming);
    } else {
      log.warn(
          "{}. ssyncd keeps this data as a preserved copy, which ssyncdctl data lists.", proof);
      pool.renameToPreservedCopy(pool.incoming, epoch);
    }
  }

  /**
   * Rolls a dataset back to a snapshot, provided that only the remains of incomplete transfers
   * would be lost.
   *
   * @return false if any other data would be lost; the dataset is then unchanged
   */
  boolean rollBackIfNoDataIsLost(String dataset, SnapshotOrBookmark targetSnapshot)
      throws IOException {
    pool.invalidateCache();
    ZfsDatasetInfo part = pool.listTree(dataset).get(0);
    List<SnapshotOrBookmark> laterSnapshots =
        part.snapshots().stream()
            .filter(each -> each.creationTxg() > targetSnapshot.creationTxg())
            .toList();
    DeletionSafetyProof proof =
        DeletionSafetyProof.forIncompleteTransferOrSnapshot(dataset)
            .withReasonsToKeep(
                findReasonsToKeepSnapshots(laterSnapshots, pool.listTree(pool.replica)))
            .withReasonsToKeep(
                describeHeldOrClonedSnapshots(laterSnapshots, pool.listSnapshotsWithClones()))
            .withReasonsToKeep(findUnsnapshottedChanges(part));
    if (!proof.allowsDeletion()) {
      log.warn("{}. ssyncd does not roll back this ZFS dataset.", proof);
      return false;
    }
    zfs.destroy(proof, "rollback", "-r", targetSnapshot.name());
    return true;
  }

  /**
   * Returns the reasons why a dataset may contain data that its last ssyncd snapshot lacks. The
   * check includes writes in the ZFS intent log and in later snapshots of other tools.
   */
  List<String> findUnsnapshottedChanges(ZfsDatasetInfo dataset) throws IOException {
    List<SnapshotOrBookmark> managedSnapshots = dataset.ssyncdSnapshots();
    if (managedSnapshots.isEmpty()) {
      return List.of(dataset.name() + " is not part of any replicated snapshot");
    }
    if (dataset.isMounted()) {
      return List.of(dataset.name() + " is mounted");
    }
    SnapshotOrBookmark last = managedSnapshots.get(managedSnapshots.size() - 1);
    try {
      pool.intentLogs.replayIntentLogUnlessEncrypted(dataset);
      return hasChangedSince(dataset, last)
          ? List.of(dataset.name() + " has changed since " + last.name())
          : List.of();
    } catch (DatasetException e) {
      if (DatasetException.reasonOf(e) != DatasetException.FailureReason.FAILED) {
        throw e;
      }
      return List.of(dataset.name() + " cannot be compared: " + e.getMessage());
    }
  }

  /**
   * Returns whether a dataset's contents have changed since the given snapshot. The ZFS property
   * {@code written} cannot prove a change, because it also counts internal metadata updates. This
   * method therefore takes a temporary snapshot, and measures the send stream between the two
   * snapshots.
   */
  private boolean hasChangedSince(ZfsDatasetInfo dataset, SnapshotOrBookmark snapshot)
      throws IOException {
    String probe = dataset.name() + "@" + ZfsPool.PROBE_SNAPSHOT;
    if (pool.exists(probe)) {
      zfs.destroy(DeletionSafetyProof.forIncompleteTransferOrSnapshot(probe), "destroy", probe);
    }
    if (pool.isOpenZfs() && pool.bytesWrittenSince(snapshot.name(), dataset.name()) == 0) {
      return false;
    }
    zfs.run("snapshot", probe);
    boolean differs = pool.changedBytesBetween(snapshot.name(), probe) > 0;
    zfs.destroy(DeletionSafetyProof.forIncompleteTransferOrSnapshot(probe), "destroy", probe);
    return differs;
  }

  /**
   * Returns why the given snapshots must not be destroyed. The list is empty if all of them are
   * leftovers of interrupted transfers.
   *
   * <p>A transfer receives the child datasets first and the top-level dataset last. A replicated
   * snapshot is therefore a leftover if the replica's top-level dataset lacks it.
   */
  private static List<String> findReasonsToKeepSnapshots(
      List<SnapshotOrBookmark> snapshots, List<ZfsDatasetInfo> replicaTree) {
    List<String> reasonsToKeep = new ArrayList<>();
    for (SnapshotOrBookmark each : snapshots) {
      GenerationName name = each.generation().orElse(null);
      if (name == null || name.epoch() == 0) {
        reasonsToKeep.add(each.name() + " is not a snapshot that ssyncd replicates");
      } else if (!replicaTree.isEmpty() && replicaTree.get(0).snapshot(name).isPresent()) {
        reasonsToKeep.add(
            each.name() + " comes from a completed transfer, not from an interrupted one");
      }
    }
    return reasonsToKeep;
  }

  private static List<String> describeHeldOrClonedSnapshots(
      List<SnapshotOrBookmark> snapshots, Set<String> snapshotsWithClones) {
    return snapshots.stream()
        .filter(each -> each.held() || snapshotsWithClones.contains(each.name()))
        .map(each -> each.name() + " has a hold or a clone")
        .toList();
  }
}
