/**
 * The part of a member that moves records between this host and the Raft log. Internal API. {@link
 * Replication} owns the feeds, the promotion of a new leader, the leader's ingest, standby sync and
 * the forwarding of records to the leader. It uses only the cluster part.
 *
 * <p>Its state is confined to the node thread. {@code ssyncd-ingest-NAME} batches, proposes and
 * forwards changes, and each feed writes to its proxy or the kernel on its own thread.
 */
@NullMarked
package io.ssyncd.node.replication;

import org.jspecify.annotations.NullMarked;
