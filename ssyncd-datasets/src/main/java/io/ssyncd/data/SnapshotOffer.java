package io.ssyncd.data;

import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;

/**
 * A complete snapshot of a dataset that is available for transfer from a local or remote disk.
 * Thread-safe.
 */
public interface SnapshotOffer {
  /**
   * Returns the ZFS datasets (parents first), or the single btrfs subvolume, that the offered
   * snapshot covers.
   */
  List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes();

  /**
   * Returns how many of the offered ZFS datasets or btrfs subvolumes may be transferred
   * concurrently.
   */
  default int maxConcurrentStreams() {
    return 1;
  }

  /**
   * Writes the output of {@code zfs send} or {@code btrfs send}. Returns normally only if the
   * stream is complete.
   */
  void writeSendStream(StreamRequest request, OutputStream to) throws IOException;

  /**
   * One part of a snapshot that is offered for transfer. With ZFS, the top dataset and each child
   * dataset are separate parts. With btrfs, the subvolume is the only part.
   *
   * @param path the path below the top dataset: empty, or such as {@code /a/deep}
   * @param id the ID of this part's snapshot
   * @param incrementalBaseIds the IDs of the earlier snapshots at which an incremental transfer can
   *     start
   * @param properties the properties to set on the replica
   */
  record DatasetOrSubvolume(
      String path, String id, List<String> incrementalBaseIds, Map<String, String> properties) {
    /**
     * Returns whether a replica can be updated without a full transfer, given the ID of its newest
     * snapshot. Also returns true if the replica is already up to date.
     */
    public boolean canUpdateIncrementallyFrom(String snapshotId) {
      return id.equals(snapshotId) || incrementalBaseIds.contains(snapshotId);
    }
  }

  /**
   * A request for the {@code zfs send} or {@code btrfs send} stream of one ZFS dataset or btrfs
   * subvolume.
   *
   * @param baseSnapshotId one of {@link DatasetOrSubvolume#incrementalBaseIds}; empty for a full
   *     stream
   * @param resumeToken the ZFS resume token of an interrupted stream; otherwise empty
   */
  record StreamRequest(String path, String baseSnapshotId, String resumeToken) {}
}
