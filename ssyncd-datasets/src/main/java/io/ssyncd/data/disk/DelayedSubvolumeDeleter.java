package io.ssyncd.data.disk;

import io.ssyncd.data.Dataset;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Delays the deletion of a former leader's writable subvolume. A process may still be writing to
 * the subvolume, because ssyncd cannot detect every writer. btrfs deletes a subvolume even while it
 * is in use, so an immediate deletion would lose that process's writes.
 *
 * <p>The subvolume is therefore made read-only and renamed to {@code www.retired-TRANSACTION} for a
 * waiting period (the quarantine). Files that were already open can still be written. If that
 * happens during the quarantine, the subvolume is kept for the operator as a preserved copy instead
 * of being deleted.
 *
 * <p>The subvolume is also preserved if it contains a nested subvolume, or if writers cannot be
 * ruled out because the daemon lacks {@code CAP_SYS_PTRACE} or NFS exports an overlapping
 * directory.
 */
final class DelayedSubvolumeDeleter {
  /**
   * How long a formerly writable subvolume is watched for late writes before it is deleted. A write
   * is detected only once it reaches the disk, so this time is well above the 30 s for which Linux
   * keeps dirty pages by default.
   */
  static final Duration QUARANTINE = Duration.ofMinutes(10);

  private final BtrfsSubvolumes subvolumes;
  private final BtrfsPreservedCopies preservedCopies;
  private final Duration quarantine;
  private final Path live;
  private final Path copies;
  private final String prefix;
  private final Pattern naming;

  /**
   * The {@code System.nanoTime()} at which the waiting period before deletion began. A restart of
   * the daemon restarts that period.
   */
  private long retiredNanos = System.nanoTime();

  DelayedSubvolumeDeleter(
      Dataset set,
      BtrfsSubvolumes subvolumes,
      BtrfsPreservedCopies preservedCopies,
      Duration quarantine) {
    this.subvolumes = subvolumes;
    this.preservedCopies = preservedCopies;
    this.quarantine = quarantine;
    this.live = Path.of(set.liveLocation());
    this.copies = Path.of(set.replicaLocation());
    this.prefix = set.name() + ".retired-";
    this.naming = Pattern.compile(Pattern.quote(prefix) + "(\\d{1,18})");
  }

  /**
   * Starts the waiting period (quarantine) that precedes the deletion of a subvolume. If the
   * subvolume may hold data that its last snapshot lacks, it becomes a preserved copy instead.
   *
   * <p>This method deletes nothing, because deletion would slow down a leadership transfer. {@link
   * #deleteOrPreserveQuarantinedSubvolumes} later deletes the subvolumes whose quarantine is over.
   *
   * @param lastSnapshotTransactionId the btrfs transaction ID of the subvolume's last snapshot; 0
   *     if unknown
   * @param nfsExportTableFile the export table of the kernel's NFS server
   */
  void scheduleDeletionIfSafe(
      Path subvolume, long lastSnapshotTransactionId, Path nfsExportTableFile, long epoch)
      throws IOException {
    DeletionSafetyProof proof =
        DeletionSafetyProof.forDataUnchangedSinceSnapshot(
                live.toString(), lastSnapshotTransactionId == 0)
            .withReasonsToKeep(findReasonsNotToDelete(subvolume))
            .withReasonsToKeep(
                InKernelWriterFinder.findOverlappingNfsExports(nfsExportTableFile, live).stream()
                    .map(export -> "NFS clients of " + export + " may still write to it")
                    .toList());
    if (!proof.allowsDeletion()) {
      preservedCopies.preserveInsteadOfDeleting(subvolume, proof, epoch);
      return;
    }
    Path retired = copies.resolve(prefix + lastSnapshotTransactionId);
    Files.move(subvolume, retired, StandardCopyOption.ATOMIC_MOVE);
    retiredNanos = System.nanoTime();
    subvolumes.makeReadOnly(retired);
  }

  /**
   * Deletes the formerly writable subvolumes whose waiting period (quarantine) is over. If several
   * are waiting, only the newest has to wait for the full period. A subvolume that may hold data
   * which its last snapshot lacks is kept for the operator instead.
   */
  void deleteOrPreserveQuarantinedSubvolumes(long epoch) throws IOException {
    SortedMap<Long, Path> all = new TreeMap<>();
    for (String name : BtrfsPreservedCopies.listEntryNames(copies)) {
      Matcher nameMatcher = naming.matcher(name);
      if (nameMatcher.matches()) {
        all.put(Long.valueOf(nameMatcher.group(1)), copies.resolve(name));
      }
    }
    boolean expired = System.nanoTime() - retiredNanos >= quarantine.toNanos();
    for (Map.Entry<Long, Path> each : all.entrySet()) {
      deleteOrPreserveSubvolume(
          each.getValue(), each.getKey(), expired || each.getKey() < all.lastKey(), epoch);
    }
  }

  private void deleteOrPreserveSubvolume(
      Path quarantinedSubvolume, long lastSnapshotTransactionId, boolean quarantineOver, long epoch)
      throws IOException {
    List<String> reasonsToKeep =
        quarantineOver ? findReasonsNotToDelete(quarantinedSubvolume) : List.of();
    subvolumes.syncFileSystem(copies);
    boolean changed =
        subvolumes.readSubvolumeInfo(quarantinedSubvolume).changedTransaction()
            > lastSnapshotTransactionId;
    DeletionSafetyProof proof =
        DeletionSafetyProof.forDataUnchangedSinceSnapshot("The former " + live, changed)
            .withReasonsToKeep(reasonsToKeep);
    if (!proof.allowsDeletion()) {
      preservedCopies.preserveInsteadOfDeleting(quarantinedSubvolume, proof, epoch);
    } else if (quarantineOver) {
      subvolumes.delete(quarantinedSubvolume, proof);
    }
  }

  /**
   * Returns the reasons why deleting the subvolume could lose data that its last snapshot lacks.
   * Examples are nested subvolumes and processes that may still write to it.
   */
  private List<String> findReasonsNotToDelete(Path subvolume) throws IOException {
    if (!SubvolumeWriterFinder.canInspectOtherProcesses()) {
      return List.of(
          "the daemon lacks CAP_SYS_PTRACE and cannot tell whether a process still writes to the"
              + " subvolume");
    }
    if (!subvolumes.listNested(subvolume).isEmpty()) {
      return List.of("it contains subvolumes");
    }
    return SubvolumeWriterFinder.describeAnyUseOfSubvolume(
            subvolume, subvolumes.readSubvolumeInfo(subvolume).number())
        .stream()
        .map(user -> "it is in use by " + user)
        .toList();
  }
}
