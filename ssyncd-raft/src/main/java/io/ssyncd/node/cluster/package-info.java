/**
 * The part of a member that knows the cluster. Internal API. {@link Cluster} owns the view of the
 * other members, the VIP's location, the proposer, and the checks of how current and how consistent
 * the local replica is. It uses no other part.
 *
 * <p>The node thread updates it, and any thread may read it. {@code ssyncd-watch-NAME} polls for
 * the VIP, and {@code ssyncd-keep-NAME} writes to the data directory.
 */
@NullMarked
package io.ssyncd.node.cluster;

import org.jspecify.annotations.NullMarked;
