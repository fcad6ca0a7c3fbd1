package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Updates a ZFS replica and its child datasets to a snapshot pulled from another member.
 *
 * <p>Existing datasets are matched by GUID and updated in place. New datasets are received into a
 * staging area. The top-level dataset is received last, and datasets are renamed only after that.
 * The previous snapshot therefore stays usable until the new one is complete.
 */
final class ZfsReplicaUpdater {
  private static final Logger log = LoggerFactory.getLogger(ZfsReplicaUpdater.class);
  private static final Pattern PATH = Pattern.compile("(/[A-Za-z0-9_.: -]+)*");

  /**
   * The maximum number of attempts to receive a stream. An attempt fails if another tool takes a
   * snapshot of the receiving dataset just as the stream ends.
   */
  private static final int MAX_ATTEMPTS = 4;

  /**
   * The maximum number of old replicas that are kept as preserved copies after a full transfer has
   * replaced them. At this limit, ssyncd stops falling back to full transfers, because more
   * preserved copies could fill the pool.
   */
  private static final int MAX_REPLACED_COPIES = 2;

  private final ZfsPool pool;
  private final ZfsOrBtrfsCommandRunner zfs;
  private final CrashSafeZfsReplicaOperations layout;
  private final ZfsCleanup deletion;
  private final GenerationName name;
  private final SnapshotOffer from;
  private final List<SnapshotOffer.DatasetOrSubvolume> offered;
  private final long epoch;

  /**
   * The names of the local datasets that need a full transfer instead of an incremental one.
   *
   * <p>ZFS rejects an incremental stream if the receiving dataset once had large blocks (over 128
   * KiB) and the sending dataset never had any. This happens when a failback reverses the direction
   * of replication, if the files with large blocks were deleted earlier.
   */
  private final Set<String> needsFullCopy = ConcurrentHashMap.newKeySet();

  /**
   * The planned transfer of one offered dataset.
   *
   * @param existingReceivingDataset the existing receiving dataset; null if it is new
   * @param baseSnapshotGuid the GUID of the incremental base snapshot; empty for a full transfer
   */
  private record Transfer(
      SnapshotOffer.DatasetOrSubvolume part,
      String receivingDatasetName,
      @Nullable ZfsDatasetInfo existingReceivingDataset,
      String baseSnapshotGuid) {}

  ZfsReplicaUpdater(ZfsPool pool, GenerationName name, SnapshotOffer from, long epoch) {
    this.pool = pool;
    this.zfs = pool.zfs;
    this.layout = new CrashSafeZfsReplicaOperations(pool);
    this.deletion = new ZfsCleanup(pool);
    this.name = name;
    this.from = from;
    this.offered = from.offeredDatasetsOrSubvolumes();
    this.epoch = epoch;
  }

  void pullSnapshotWithRetries() throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        attemptSnapshotPull();
        return;
      } catch (ZfsStreamReceiver.SnapshotDuringReceiveException e) {
        if (attempt == MAX_ATTEMPTS) {
          throw e;
        }
        log.info("Retrying the ZFS transfer, because {}.", e.getMessage());
      }
    }
  }

  private void attemptSnapshotPull() throws IOException {
    pool.invalidateCache();
    validateSnapshotOffer();
    try {
      resumeInterruptedReceives();
      transferWithFullCopyFallback();
    } catch (DatasetException e) {
      if (DatasetException.reasonOf(e) == FailureReason.FULL) {
        discardPartialTransfers(pool, epoch);
      }
      List<ZfsDatasetInfo> replicaTree = pool.listTree(pool.replica);
      Optional<SnapshotOrBookmark> common =
          replicaTree.isEmpty()
              ? Optional.empty()
              : newestCommonSnapshot(replicaTree.get(0), offered.get(0));
      if (DatasetException.reasonOf(e) != FailureReason.BASE_DIFFERS || common.isEmpty()) {
        throw e;
      }
      log.warn(
          "The ZFS replica was modified locally. ssyncd keeps it as a preserved copy and no longer"
              + " uses it as the replica: {}",
          e.getMessage());
      discardPartialTransfers(pool, epoch);
      layout.rollBackReplicaPreservingNewerData(common.get().generation().orElseThrow(), epoch);
      transferWithFullCopyFallback();
    }
  }

  /**
   * Destroys what incomplete snapshot transfers left behind: newly received datasets and partially
   * received streams.
   */
  static void discardPartialTransfers(ZfsPool pool, long epoch) throws IOException {
    // Finish any interrupted renames first. A child dataset that is being renamed is temporarily
    // stored below the staging dataset (pool.incoming), which this method is about to destroy.
    new CrashSafeZfsReplicaOperations(pool).finishPendingRollbackOrReceive(epoch);
    ZfsCleanup deletion = new ZfsCleanup(pool);
    for (ZfsDatasetInfo part : listDatasetsWithInterruptedReceive(pool)) {
      deletion.discardPartiallyReceivedStream(part);
    }
    deletion.destroyOrPreserveHalfReceivedDatasets(epoch);
  }

  private void validateSnapshotOffer() throws IOException {
    if (!offered.stream()
        .allMatch(part -> PATH.matcher(part.path()).matches() && part.id().matches("\\d+"))) {
      throw DatasetException.refused(
          "the dataset uses ZFS on this member, but not on the sending member");
    }
    if (offered.stream().anyMatch(part -> part.properties().containsKey(ZfsSnapshotOffer.ENCRYPTED))
        && pool.getProperty("encryption", pool.copies).equals("off")) {
      throw DatasetException.refused("the dataset is encrypted, but " + pool.copies + " is not");
    }
  }

  private void resumeInterruptedReceives() throws IOException {
    for (ZfsDatasetInfo part : listDatasetsWithInterruptedReceive(pool)) {
      try {
        SnapshotOffer.StreamRequest rest =
            new SnapshotOffer.StreamRequest("", "", part.propertyValue("receive_resume_token"));
        new ZfsStreamReceiver(pool, from, rest).receiveIncremental(part);
      } catch (
          DatasetException
              // Restart the transfer from the beginning only if zfs send or zfs receive failed
              // (DatasetException). A broken connection throws a different IOException, and that
              // transfer is resumed later.
              e) {
        log.warn(
            "Cannot resume the transfer of {}. Restarting it from the beginning: {}",
            part.name(),
            e.getMessage());
        deletion.discardPartiallyReceivedStream(part);
      }
    }
  }

  private void transferWithFullCopyFallback() throws IOException {
    int known = needsFullCopy.size();
    try {
      planAndRunTransfers();
    } catch (DatasetException e) {
      if (needsFullCopy.size() == known) {
        throw e;
      }
      log.warn(
          "The incremental ZFS transfer failed. Pulling a full copy instead: {}", e.getMessage());
      transferWithFullCopyFallback();
    }
  }

  private void planAndRunTransfers() throws IOException {
    List<ZfsDatasetInfo> replicaTree = rollBackReplicaToCommonSnapshot();
    List<ZfsDatasetInfo> incoming = pool.listTree(pool.incoming);
    Map<String, ZfsDatasetInfo> byGuid = new HashMap<>();
    Stream.concat(replicaTree.stream(), incoming.stream())
        .filter(part -> !needsFullCopy.contains(part.name()))
        .forEach(part -> part.ssyncdSnapshots().forEach(each -> byGuid.put(each.guid(), part)));
    List<Transfer> transfers = new ArrayList<>();
    for (SnapshotOffer.DatasetOrSubvolume part : offered) {
      transfers.add(planTransfer(part, byGuid));
    }
    if (!replicaTree.isEmpty() && transfers.get(0).existingReceivingDataset() == null) {
      if (offered.get(0).incrementalBaseIds().isEmpty()) {
        failIfTooManyPreservedReplicas();
      }
      log.warn(
          "{} cannot be updated incrementally to snapshot {}. ssyncd pulls a full copy, and keeps"
              + " the old replica as a preserved copy.",
          pool.replica,
          name);
    }
    boolean inPlace =
        incoming.isEmpty()
            && replicaTree.size() == offered.size()
            && transfers.stream()
                .allMatch(
                    each -> each.receivingDatasetName().equals(pool.replica + each.part().path()));
    if (!inPlace && incoming.isEmpty()) {
      zfs.run("create", pool.incoming);
    }
    receiveConcurrently(transfers.subList(1, transfers.size()));
    receive(transfers.get(0));
    Map<String, SnapshotOffer.DatasetOrSubvolume> received =
        transfers.stream()
            .collect(Collectors.toMap(Transfer::receivingDatasetName, Transfer::part));
    Map<String, String> targetPaths = new TreeMap<>();
    for (ZfsDatasetInfo part : inPlace ? replicaTree : listReplicaAndStagedDatasets(pool)) {
      SnapshotOffer.DatasetOrSubvolume original = received.get(part.name());
      if (original != null) {
        setProperties(part, original.properties());
        targetPaths.put(part.name(), original.path());
      }
    }
    if (!inPlace) {
      copyHostSpecificProperties(
          replicaTree.isEmpty() ? layout.listDatasetsOfLastPreservedReplica() : replicaTree,
          targetPaths);
      layout.renameReceivedDatasetsToFinalPaths(name, targetPaths, epoch);
    }
  }

  /**
   * Throws if too many old replicas are kept as preserved copies. Each fallback to a full transfer
   * preserves one more replica, so a recurring failure could otherwise fill the pool.
   */
  private void failIfTooManyPreservedReplicas() throws IOException {
    List<String> replaced = layout.listPreservedReplicas();
    if (replaced.size() >= MAX_REPLACED_COPIES) {
      throw DatasetException.refused(
          "ssyncd does not pull another full copy while the preserved copies "
              + String.join(" and ", replaced)
              + " exist, because repeated full copies could fill the pool. Remove them with"
              + " ssyncdctl data drop");
    }
  }

  /**
   * Copies host-specific ZFS properties, such as quotas, from each old dataset to the newly
   * received dataset that replaces it.
   *
   * @param targetPaths maps each dataset's current name to its path in the replica
   */
  private void copyHostSpecificProperties(
      List<ZfsDatasetInfo> previousReplicaDatasets, Map<String, String> targetPaths)
      throws IOException {
    for (ZfsDatasetInfo part : previousReplicaDatasets) {
      for (Map.Entry<String, String> targetPath : targetPaths.entrySet()) {
        if (!targetPaths.containsKey(part.name())
            && targetPath.getKey().startsWith(pool.incoming + "/")
            && targetPath.getValue().equals(part.path())) {
          new ZfsHostSpecificPropertyCopier(zfs)
              .transferHostSpecificProperties(part.name(), targetPath.getKey());
        }
      }
    }
  }

  /**
   * Rolls the replica back to the newest snapshot that the sender also has, and returns the
   * replica's datasets. This avoids a full transfer if the sender has lost the replica's newest
   * snapshot.
   */
  private List<ZfsDatasetInfo> rollBackReplicaToCommonSnapshot() throws IOException {
    List<ZfsDatasetInfo> replicaTree = pool.listTree(pool.replica);
    Optional<SnapshotOrBookmark> common =
        replicaTree.isEmpty()
            ? Optional.empty()
            : newestCommonSnapshot(replicaTree.get(0), offered.get(0));
    if (common.isEmpty()
        || replicaTree.get(0).snapshotsAfter(common.get()).stream()
            .allMatch(each -> each.generation().isEmpty())) {
      return replicaTree;
    }
    log.warn(
        "The sending member lacks the newest snapshot of {}. ssyncd rolls the replica back to {},"
            + " and keeps its current state as a preserved copy.",
        pool.replica,
        common.get().name());
    layout.rollBackReplicaPreservingNewerData(common.get().generation().orElseThrow(), epoch);
    return pool.listTree(pool.replica);
  }

  private Transfer planTransfer(
      SnapshotOffer.DatasetOrSubvolume offeredDataset, Map<String, ZfsDatasetInfo> byGuid)
      throws IOException {
    List<ZfsDatasetInfo> related =
        Stream.concat(Stream.of(offeredDataset.id()), offeredDataset.incrementalBaseIds().stream())
            .map(byGuid::get)
            .filter(Objects::nonNull)
            .distinct()
            .toList();
    for (ZfsDatasetInfo own : related) {
      SnapshotOrBookmark base = newestCommonSnapshot(own, offeredDataset).orElseThrow();
      if (own.snapshotsAfter(base).stream().allMatch(each -> each.generation().isEmpty())) {
        return new Transfer(offeredDataset, own.name(), own, base.guid());
      }
      if (deletion.rollBackIfNoDataIsLost(own.name(), base)) {
        return new Transfer(
            offeredDataset, own.name(), pool.listTree(own.name()).get(0), base.guid());
      }
    }
    return new Transfer(offeredDataset, pool.incoming + "/" + offeredDataset.id(), null, "");
  }

  private static Optional<SnapshotOrBookmark> newestCommonSnapshot(
      ZfsDatasetInfo localDataset, SnapshotOffer.DatasetOrSubvolume offeredDataset) {
    return localDataset.ssyncdSnapshots().stream()
        .filter(each -> offeredDataset.canUpdateIncrementallyFrom(each.guid()))
        .reduce((older, newer) -> newer);
  }

  /**
   * Runs transfers in parallel. No further transfer starts after a failure, and none is running
   * when this method returns.
   */
  private void receiveConcurrently(List<Transfer> transfers) throws IOException {
    List<IOException> failures = new CopyOnWriteArrayList<>();
    ExecutorService threads =
        Executors.newFixedThreadPool(
            from.maxConcurrentStreams(), task -> Threads.newThread("data-receive", task));
    try {
      CompletableFuture.allOf(
              transfers.stream()
                  .map(
                      each ->
                          CompletableFuture.runAsync(
                              () -> {
                                try {
                                  if (failures.isEmpty()) {
                                    receive(each);
                                  }
                                } catch (IOException e) {
                                  failures.add(e);
                                }
                              },
                              threads))
                  .toArray(CompletableFuture[]::new))
          .join();
    } finally {
      threads.shutdown();
    }
    if (!failures.isEmpty()) {
      throw failures.get(0);
    }
  }

  private void receive(Transfer transfer) throws IOException {
    if (transfer.baseSnapshotGuid().equals(transfer.part().id())) {
      return;
    }
    try {
      ZfsStreamReceiver receive =
          new ZfsStreamReceiver(
              pool,
              from,
              new SnapshotOffer.StreamRequest(
                  transfer.part().path(), transfer.baseSnapshotGuid(), ""));
      if (transfer.existingReceivingDataset() == null) {
        receive.receiveFull(transfer.receivingDatasetName());
      } else {
        receive.receiveIncremental(transfer.existingReceivingDataset());
      }
    } catch (DatasetException e) {
      if (String.valueOf(e.getMessage()).contains("stream requires -L")) {
        needsFullCopy.add(transfer.receivingDatasetName());
      }
      throw e;
    }
  }

  /**
   * Applies the replicated properties. Sets {@code canmount} first, so that setting a mount point
   * does not mount the dataset.
   */
  private void setProperties(ZfsDatasetInfo dataset, Map<String, String> desiredProperties)
      throws IOException {
    String canMount = "off".equals(desiredProperties.get("canmount")) ? "off" : "noauto";
    if (!dataset.propertyValue("canmount").equals(canMount)) {
      zfs.run("set", "canmount=" + canMount, dataset.name());
    }
    Map<String, String> present = dataset.propertiesToSetOnReplica();
    for (String property : dataset.values().keySet()) {
      String value = desiredProperties.get(property);
      if (ZfsDatasetInfo.isReplicatedProperty(property)
          && !Objects.equals(value, present.get(property))) {
        zfs.run(
            value == null
                ? List.of("inherit", property, dataset.name())
                : List.of("set", property + "=" + value, dataset.name()));
      }
    }
  }

  private static List<ZfsDatasetInfo> listDatasetsWithInterruptedReceive(ZfsPool pool)
      throws IOException {
    return pool.isOpenZfs()
        ? listReplicaAndStagedDatasets(pool).stream()
            .filter(part -> !part.propertyValue("receive_resume_token").isEmpty())
            .toList()
        : List.of();
  }

  private static List<ZfsDatasetInfo> listReplicaAndStagedDatasets(ZfsPool pool)
      throws IOException {
    return Stream.concat(
            pool.listTree(pool.replica).stream(), pool.listTree(pool.incoming).stream())
        .toList();
  }
}
