/**
 * A member of the cluster: its public face, and the ports of sources and sinks.
 *
 * <p>{@link io.ssyncd.node.SyncNode} is what others use; they bring {@link
 * io.ssyncd.node.SessionSource} and {@link io.ssyncd.node.SessionSink}. What it is made of is in
 * the packages below this one, which are no API, but for {@code diff} and {@code history}. Each
 * uses those that are named before it alone:
 *
 * <ul>
 *   <li>{@code base}: threads, the way into the log, the data directory, the fence of a leadership
 *   <li>{@code readiness}: how members are compared, and when a leader steps aside
 *   <li>{@code vip}: where the address is, by the kernel and keepalived
 *   <li>{@code members}: what members tell each other
 *   <li>{@code service}: state machines beside the table
 *   <li>{@code ingest}: what sources see, in batches
 *   <li>{@code clock}: the ages of kernel tables' entries
 *   <li>{@code feed}: sinks that are written, sources that are heard
 *   <li>{@code leader}: promotion, the lease, handing on
 *   <li>{@code admin}: what operators ask for
 *   <li>{@code status}: what operators, members and keepalived are told
 *   <li>{@code lifecycle}: all of it put together, kept going, ended
 * </ul>
 *
 * <p>All state of promotion and feeds belongs to one thread, {@code ssyncd-node-NAME}, which never
 * waits; others hand it tasks. Beside it there is one that encodes and proposes batches, one that
 * asks the operating system, and one for each sink while it is written. The log's own threads only
 * fence and hand over.
 */
@NullMarked
package io.ssyncd.node;

import org.jspecify.annotations.NullMarked;
