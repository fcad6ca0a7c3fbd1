package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.GenerationName;
import java.util.List;
import java.util.stream.Stream;

/**
 * The result of checking whether data is safe to delete. A proof is valid if it lists no reason to
 * keep the data. {@link ZfsOrBtrfsCommandRunner#destroy} requires a valid proof for every command
 * that deletes, rolls back, prunes or replaces data.
 *
 * <p>Data is safe to delete only if it exists elsewhere, is a snapshot superseded by a later one,
 * or was named in {@code ssyncdctl data drop}. Each of these cases has a factory method. If a proof
 * is invalid, the driver keeps the data and reports it.
 */
final class DeletionSafetyProof {
  private final String subject;
  private final List<String> reasonsToKeep;

  private DeletionSafetyProof(String subject, List<String> reasonsToKeep) {
    this.subject = subject;
    this.reasonsToKeep = reasonsToKeep;
  }

  /**
   * Returns a proof for deleting a preserved copy that the operator has asked to drop. The proof is
   * invalid if {@code name} is not the name of a preserved copy.
   */
  static DeletionSafetyProof forDropCommand(PreservedCopyNames copyNames, String name) {
    return new DeletionSafetyProof(name, List.of())
        .forbidDeletionIf(!copyNames.isPreservedCopyName(name), "it is not a preserved copy");
  }

  /**
   * Checks whether an old snapshot is safe to delete. The returned proof is valid only if a later
   * snapshot on this disk descends from the old one.
   *
   * @param localSnapshots the dataset's snapshots on this disk, oldest first
   */
  static DeletionSafetyProof forSupersededSnapshot(
      GenerationName name, List<DatasetSnapshot> localSnapshots) {
    List<DatasetSnapshot> from =
        localSnapshots.stream().dropWhile(each -> !each.name().equals(name)).toList();
    boolean hasSuccessor =
        from.stream()
            .map(DatasetSnapshot::name)
            .anyMatch(later -> later.epoch() != 0 && later.number() > name.number());
    boolean ambiguous =
        !from.isEmpty()
            && localSnapshots.stream().filter(each -> each.id().equals(from.get(0).id())).count()
                > 1;
    return new DeletionSafetyProof(name.snapshotName(), List.of())
        .forbidDeletionIf(
            name.epoch() == 0, "it is a snapshot that ssyncd never registered for replication")
        .forbidDeletionIf(!hasSuccessor, "no later snapshot of the dataset is on this disk")
        .forbidDeletionIf(ambiguous, "another snapshot has the same id");
  }

  /**
   * Returns a proof for deleting data that equals a snapshot. The snapshot must stay on this disk.
   *
   * @param differsFromSnapshot whether the data differs from the snapshot; true makes the proof
   *     invalid. The caller must compare them after the last possible write.
   */
  static DeletionSafetyProof forDataUnchangedSinceSnapshot(
      String dataDescription, boolean differsFromSnapshot) {
    return new DeletionSafetyProof(dataDescription, List.of())
        .forbidDeletionIf(differsFromSnapshot, "it has changed since its last snapshot");
  }

  /**
   * Returns a valid proof for the remains of an incomplete transfer or snapshot. They are always
   * safe to delete, because no application ever wrote to them and the original data still exists.
   */
  static DeletionSafetyProof forIncompleteTransferOrSnapshot(String dataDescription) {
    return new DeletionSafetyProof(dataDescription, List.of());
  }

  /** Returns the proof for a ZFS bookmark, which is safe to destroy because it holds no data. */
  static DeletionSafetyProof forZfsBookmark(String name) {
    return new DeletionSafetyProof(name, List.of())
        .forbidDeletionIf(!name.contains("#"), "it is not a ZFS bookmark");
  }

  /**
   * Returns this proof if the condition is false. Otherwise returns an invalid proof with the given
   * reason to keep the data.
   */
  DeletionSafetyProof forbidDeletionIf(boolean condition, String reasonToKeep) {
    return condition ? withReasonsToKeep(List.of(reasonToKeep)) : this;
  }

  /**
   * Returns a proof with additional reasons to keep the data, such as active writers. Any such
   * reason makes the proof invalid.
   */
  DeletionSafetyProof withReasonsToKeep(List<String> additionalReasonsToKeep) {
    return new DeletionSafetyProof(
        subject, Stream.concat(reasonsToKeep.stream(), additionalReasonsToKeep.stream()).toList());
  }

  boolean allowsDeletion() {
    return reasonsToKeep.isEmpty();
  }

  /**
   * Throws with {@link DatasetException.FailureReason#REFUSED} if there is any reason to keep the
   * data.
   */
  void requireSafeToDelete() throws DatasetException {
    if (!allowsDeletion()) {
      throw DatasetException.refused(toString());
    }
  }

  @Override
  public String toString() {
    return allowsDeletion()
        ? subject + " can be destroyed"
        : subject + " is kept because " + String.join(", and ", reasonsToKeep);
  }
}
