/**
 * The public API of a cluster member, and the interfaces for reading and writing local records.
 * Start with {@link io.ssyncd.node.SyncNode}.
 *
 * <p>An embedding program supplies a {@link io.ssyncd.node.SessionSource} and a {@link
 * io.ssyncd.node.SessionSink}. The subpackages are internal, except for {@code diff} and {@code
 * history}. Each of these subpackages depends only on those listed before it:
 *
 * <ul>
 *   <li>{@code base}: threads, proposals, the data directory and leadership fencing
 *   <li>{@code readiness}: ranking of members, and when a leader transfers leadership
 *   <li>{@code vip}: VIP detection through the kernel and keepalived
 *   <li>{@code members}: member status messages
 *   <li>{@code probe}: probes of the path that clients use
 *   <li>{@code service}: additional state machines
 *   <li>{@code ingest}: batching of local changes
 *   <li>{@code clock}: the ages of entries in kernel tables
 *   <li>{@code feed}: the operation of sources and sinks
 *   <li>{@code leader}: promotion, the leader's lease and leadership transfer
 *   <li>{@code admin}: operator commands
 *   <li>{@code status}: status for operators, other members and keepalived
 *   <li>{@code lifecycle}: assembly, periodic tasks and shutdown
 * </ul>
 *
 * <p>All promotion and feed state is confined to the thread {@code ssyncd-node-NAME}, which never
 * blocks. One further thread encodes and proposes batches, one queries the operating system, and
 * each sink has one while it is written. The Raft log's threads only fence writes and pass tasks to
 * the node's thread.
 */
@NullMarked
package io.ssyncd.node;

import org.jspecify.annotations.NullMarked;
