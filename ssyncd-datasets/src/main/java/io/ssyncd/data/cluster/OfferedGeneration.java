package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.SnapshotOffer;

/**
 * A generation that is complete on some member, together with the offer from which it can be
 * pulled.
 */
record OfferedGeneration(Generation generation, SnapshotOffer offer) {}
