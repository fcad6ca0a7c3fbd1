package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.SnapshotOffer;

/** A complete snapshot that a member offers for transfer. */
record OfferedGeneration(Generation generation, SnapshotOffer offer) {
  /** Returns whether the sender can use the given snapshot as the incremental base. */
  boolean hasIncrementalBase(Generation base) {
    return offer.offeredDatasetsOrSubvolumes().stream()
        .anyMatch(part -> part.canUpdateIncrementallyFrom(base.snapshot().id()));
  }
}
