package io.ssyncd.data;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Manages one dataset on the local disk. Used by one thread.
 *
 * <p>A replica becomes live through {@link #prepareToGoLive} and {@link #goLive}. A live dataset
 * becomes a replica through {@link #takeOffline}, a last snapshot, and {@link #convertToReplica}.
 *
 * <p>The process may crash between any two commands. After {@link #recover}, the last complete
 * generation, or a later one, is still complete. Conflicting data is never destroyed; it becomes a
 * preserved copy whose name contains the {@code epoch} argument.
 */
public interface DatasetDriver {
  /**
   * Marks the start of a replication cycle or request. Until the next call, the driver may briefly
   * cache listings, as long as it changes nothing. Before the first call, it caches nothing.
   */
  default void beginCycle() {}

  /**
   * Throws an exception with the reason if this host cannot hold the dataset. Changes nothing on
   * disk.
   */
  void checkHostRequirements() throws IOException;

  /**
   * Creates the location for replicas if needed, and completes or undoes interrupted operations.
   */
  void recover(long epoch) throws IOException;

  /**
   * Returns the GUID or UUID of the dataset at the live location, or of the one being moved to or
   * from there. Returns null if there is none.
   */
  @Nullable String liveId() throws IOException;

  /** Returns the snapshots that ssyncd manages in the replica or the live dataset, oldest first. */
  List<DatasetSnapshot> snapshots() throws IOException;

  /**
   * Makes the data at the live location the replicated dataset, superseding any existing replica.
   * Returns the dataset's ID.
   */
  String adoptExistingDataAsLiveDataset(long epoch) throws IOException;

  /**
   * Cheaply checks whether the live dataset may have changed since a snapshot. The result may lag
   * by a few seconds.
   */
  boolean mayHaveChanged(GenerationName since) throws IOException;

  /**
   * Takes a snapshot of the live dataset, even if it has been taken offline.
   *
   * @return the approximate number of bytes changed since {@code base}; 0 only if nothing changed
   */
  long takeSnapshot(GenerationName name, @Nullable GenerationName base) throws IOException;

  /**
   * Makes the live dataset inaccessible to applications. Unrelated data at the live location
   * becomes a preserved copy. Fails with {@link DatasetException.Reason#BUSY} if the dataset is in
   * use.
   */
  void takeOffline(long epoch) throws IOException;

  /**
   * Turns the dataset that was taken offline into the replica. Its newest snapshot must contain all
   * of its data.
   */
  void convertToReplica(long epoch) throws IOException;

  /**
   * Rolls the replica back to a generation (snapshot), and moves all later data into a preserved
   * copy.
   *
   * @param to the generation to return to, or null to move the entire replica into a preserved copy
   */
  void rewind(@Nullable GenerationName to, long epoch) throws IOException;

  /**
   * Prepares the replica's newest snapshot to become the live dataset. Returns the future value of
   * {@link #liveId}.
   */
  String prepareToGoLive(GenerationName newest, long epoch) throws IOException;

  /**
   * Moves the prepared or offline dataset to the live location, and verifies that it is accessible
   * there.
   */
  void goLive(long epoch) throws IOException;

  /**
   * Returns an object from which another member can pull the given generation (snapshot). The
   * generation must be complete on this disk.
   */
  SnapshotOffer createOffer(GenerationName name) throws IOException;

  /**
   * Updates the local replica to the given generation (snapshot) by pulling it from another member.
   */
  void pull(GenerationName name, SnapshotOffer from, long epoch) throws IOException;

  /**
   * Removes the given snapshots from replication. A snapshot is destroyed only if a later snapshot
   * supersedes it, or if {@link #takeSnapshot} has just found it identical to its base. Otherwise
   * the snapshot becomes a preserved copy, which is kept until an operator drops it. Snapshots on
   * which a preserved copy depends are not destroyed.
   *
   * @param bases the snapshots at which other members' incremental transfers start; they stay
   *     usable as bookmarks if the file system supports that
   */
  void prune(Set<GenerationName> obsolete, Set<GenerationName> bases) throws IOException;

  /** Returns the free space, the preserved copies and the problems that affect this dataset. */
  DiskStatus diskStatus() throws IOException;

  /**
   * Destroys one of the {@link DiskStatus#preservedCopies}, and returns the names of its datasets,
   * snapshots and subvolumes.
   */
  List<String> dropPreservedCopy(String copyName, boolean dryRun) throws IOException;

  /**
   * The state of a dataset's disk.
   *
   * @param preservedCopies the names of the preserved copies in {@link Dataset#copies}
   * @param unreplicated the subvolumes and mount points below the live dataset, which snapshots do
   *     not include; omits those in {@link Dataset#unreplicated}
   * @param supportsBookmarks whether an incremental transfer can start at a destroyed snapshot
   * @param strayPaths the paths whose files {@link #goLive} would move into a preserved copy
   * @param obstacles the reasons why {@link #goLive} would fail
   */
  record DiskStatus(
      long freeBytes,
      long totalBytes,
      List<String> preservedCopies,
      List<String> unreplicated,
      boolean supportsBookmarks,
      List<String> strayPaths,
      List<String> obstacles) {
    /** The status before the disk is first inspected. */
    public static final DiskStatus UNKNOWN =
        new DiskStatus(
            -1, 0, List.of(), List.of(), /* supportsBookmarks= */ false, List.of(), List.of());
  }
}
