package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetDriver;
import org.jspecify.annotations.Nullable;

/**
 * Holds the state of this member's copy of one dataset.
 *
 * <p>Only the dataset's thread writes the fields, unless a field's comment names another writer.
 * Any thread may read them. There is no lock, so two reads may reflect different replication
 * cycles.
 */
final class LocalDatasetState {
  /** The error of the last replication step, or null if that step succeeded. */
  volatile @Nullable Exception failure;

  /** The driver's most recent report about the disk. */
  volatile DatasetDriver.DiskStatus diskStatus = DatasetDriver.DiskStatus.UNKNOWN;

  /**
   * Whether this member has the writable dataset or a complete replica. Assumed true until the disk
   * is first checked.
   */
  volatile boolean hasData = true;

  /** Whether the disk has been checked at least once, successfully or not. */
  volatile boolean inspected;

  /**
   * Whether this member failed to make the dataset writable after becoming leader. The {@link
   * DatasetSupervisor} thread clears this field only after some leader has made the dataset
   * writable. If the field were cleared earlier, this member would become eligible as a successor
   * again, and failing members could pass leadership to each other forever.
   */
  volatile boolean takeoverFailed;

  /**
   * Identifies the leadership term in which the dataset became writable on this member, by the Raft
   * log index at which that leadership began. It is 0 while the dataset is not writable here.
   */
  volatile long liveEpoch;

  /**
   * Identifies the most recent leader to which this member has handed over the dataset. The value
   * is that leader's epoch: the Raft log index at which its leadership began.
   */
  volatile long releasedToEpoch;

  /** Returns the summary that this member publishes to the other members. */
  DatasetMemberStatus.LocalCopyState toReportedState() {
    boolean failing = failure != null;
    boolean live = liveEpoch != 0;
    return new DatasetMemberStatus.LocalCopyState(
        live, failing, failing && !hasData, live && !diskStatus.unreplicatedPaths().isEmpty());
  }
}
