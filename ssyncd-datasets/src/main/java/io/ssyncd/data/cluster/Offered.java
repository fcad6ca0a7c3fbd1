package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.Offer;

/** A whole generation of some member, and the way to pull it. */
record Offered(Generation generation, Offer offer) {}
