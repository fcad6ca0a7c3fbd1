/**
 * The part of a member that knows the cluster. Internal API. {@link Cluster} is its interface.
 * {@link ClusterPart} owns the view of the other members, the VIP's location, the proposer, and the
 * checks of the local replica. It uses no other part.
 *
 * <p>The node thread updates it, and any thread may read it. {@code ssyncd-watch-NAME} polls for
 * the VIP, {@code ssyncd-vrrp-NAME} checks keepalived, and {@code ssyncd-keep-NAME} writes to disk.
 */
@NullMarked
package io.ssyncd.node.cluster;

import org.jspecify.annotations.NullMarked;
