package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetDriver;
import org.jspecify.annotations.Nullable;

/**
 * Holds what this member knows about its own copy of one dataset.
 *
 * <p>Only the dataset's thread writes the fields, unless a field says otherwise. Any thread may
 * read them. There is no lock, so two reads may see different steps.
 */
final class LocalDatasetState {
  /** The error of the last replication step, or null if that step succeeded. */
  volatile @Nullable Exception failure;

  /** The driver's most recent report about the disk. */
  volatile DatasetDriver.DiskStatus diskStatus = DatasetDriver.DiskStatus.UNKNOWN;

  /** Whether the live dataset or a complete replica is here. It is true until the first check. */
  volatile boolean hasData = true;

  /** Whether the disk has been checked at least once, successfully or not. */
  volatile boolean inspected;

  /**
   * Whether the dataset failed to go live here. The tick thread clears the flag only when the
   * dataset is live on some member, because leadership would otherwise rotate endlessly.
   */
  volatile boolean takeoverFailed;

  /** The epoch in which the dataset went live here, or 0 while it is not live. */
  volatile long liveEpoch;

  /** The newest epoch to whose leader this member has released the dataset. */
  volatile long releasedToEpoch;

  /** Returns the summary that this member publishes to the other members. */
  DatasetMemberStatus.State summary() {
    boolean failing = failure != null;
    boolean live = liveEpoch != 0;
    return new DatasetMemberStatus.State(
        live, failing, failing && !hasData, live && !diskStatus.unreplicated().isEmpty());
  }
}
