package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.SnapshotOffer;

/**
 * A complete snapshot generation on some member, together with the handle through which its data
 * can be pulled.
 */
record OfferedGeneration(Generation generation, SnapshotOffer offer) {}
