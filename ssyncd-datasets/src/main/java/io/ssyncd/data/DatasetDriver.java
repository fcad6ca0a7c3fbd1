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
 * <p>The process may crash between any two commands. After {@link #recoverInterruptedOperations},
 * the last complete generation, or a later one, is still complete. Conflicting data is never
 * destroyed; it becomes a preserved copy whose name contains the {@code epoch} argument.
 */
public interface DatasetDriver {
  /**
   * Signals that a replication cycle or a request is starting. Until the next call, the driver may
   * briefly cache snapshot listings, provided that it changes nothing on disk. Caching is off
   * before the first call.
   */
  default void beginReplicationCycle() {}

  /**
   * Throws an exception with the reason if this host cannot hold the dataset. Changes nothing on
   * disk.
   */
  void checkHostRequirements() throws IOException;

  /**
   * Creates the location for replicas if needed, and completes or undoes interrupted operations.
   */
  void recoverInterruptedOperations(long epoch) throws IOException;

  /**
   * Returns the ZFS GUID or btrfs UUID of the dataset at the location that applications use. A
   * dataset that is being moved to or from that location also counts. Returns null if there is no
   * such dataset.
   */
  @Nullable String liveId() throws IOException;

  /** Returns the snapshots that ssyncd manages in the replica or the live dataset, oldest first. */
  List<DatasetSnapshot> snapshots() throws IOException;

  /**
   * Makes the data that already exists at the applications' location the source of replication.
   * That data supersedes any local replica. Returns the dataset's ID.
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
   * becomes a preserved copy. Fails with {@link DatasetException.FailureReason#BUSY} if the dataset
   * is in use.
   */
  void takeOffline(long epoch) throws IOException;

  /**
   * Turns the formerly writable dataset into this member's read-only replica. The caller must first
   * call {@link #takeOffline} and take a snapshot that contains all data.
   */
  void convertToReplica(long epoch) throws IOException;

  /**
   * Rolls the replica back to a generation (snapshot), and moves all later data into a preserved
   * copy.
   *
   * @param to the generation to return to, or null to move the entire replica into a preserved copy
   */
  void rollBackReplica(@Nullable GenerationName to, long epoch) throws IOException;

  /**
   * Prepares to make the replica's newest snapshot writable for applications. Returns the ID that
   * {@link #liveId} will report after {@link #goLive}.
   */
  String prepareToGoLive(GenerationName newest, long epoch) throws IOException;

  /**
   * Makes the dataset available to applications: moves it to their configured location and verifies
   * that it is accessible. Follows {@link #prepareToGoLive} or {@link #takeOffline}.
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
   * Prunes the given snapshots without losing data.
   *
   * <p>A snapshot is destroyed if a later snapshot supersedes it, or if {@link #takeSnapshot} has
   * just found it identical to its base. Any other snapshot becomes a preserved copy, which stays
   * on disk until an operator drops it. A snapshot on which a preserved copy depends is never
   * destroyed.
   *
   * @param bases the snapshots that other members need for incremental transfers; they are kept as
   *     bookmarks if the file system supports bookmarks
   */
  void pruneSnapshots(Set<GenerationName> obsolete, Set<GenerationName> bases) throws IOException;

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
