package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.SnapshotOffer;

/** A complete snapshot that a member offers for transfer. */
record OfferedGeneration(Generation generation, SnapshotOffer offer) {}
