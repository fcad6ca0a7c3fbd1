/**
 * Forwards a member's local sessions to the leader while the member cannot replicate them itself.
 * The leader merges them into the replicated state. See docs/internals/design/leadership.md.
 * Internal API. Start with {@link RecordMergeCoordinator}.
 *
 * <p>HAProxy's entries are proposed through {@link ProposalRouter} instead. They are also forwarded
 * while the leader may run 1.3.0, which writes only forwarded records to its own HAProxy.
 *
 * <h2>Which records are forwarded</h2>
 *
 * <p>A follower collects the records to forward in three steps:
 *
 * <ul>
 *   <li>Detect: a member always monitors its proxies. It polls its xt_recent tables and nftables
 *       maps while it holds the VIP or replicates as the leader, and for 15 s afterwards or after a
 *       restart.
 *   <li>Filter: a follower forwards a proxy's session only if the session was used while the
 *       follower held the VIP. This excludes sessions that health checks create on a standby. A
 *       follower that cannot tell whether it holds the VIP forwards every session that is used, as
 *       it does for the time in which its daemon was paused or down.
 *   <li>Queue: the follower queues up to 262,144 records and 48 MiB in memory per farm, table or
 *       map.
 * </ul>
 *
 * <p>A follower forwards kernel records even if it no longer holds the VIP, because NAT rules keep
 * serving clients that have a stale ARP entry.
 *
 * <p>A restarted daemon has lost its queue and cannot tell where the VIP was, so it forwards the
 * records that were used since it was last up to date.
 *
 * <h2>Deleted records</h2>
 *
 * <p>Forwarding must not bring back records that a {@code clear} or {@code purge} command deleted.
 * A queued record is therefore discarded if its balancer had not executed a purge of its key or a
 * clear of its table; see {@code Tombstones}. That applies even if the client used it after the
 * command. Pound cannot delete, so the leader also discards a session that the replicated state
 * lacks and that has been idle since a purge in its farm. That can be another client's session.
 *
 * <p>A session that the leader's Pound expired or deleted without such a command is replicated
 * again if a client used it on another balancer, unless that use precedes the start of that
 * balancer's daemon; see {@code OutageDeletions}.
 *
 * <h2>Conflicting backends</h2>
 *
 * <p>A member forwards nothing until it has applied the committed log once and knows the cluster
 * time. Each record then passes {@link io.ssyncd.node.Endpoint#correctIfProvisional}, so that a
 * proxy that has just started replaces no replicated backend.
 *
 * <p>A client can reach a follower before the client's session has been written there. Suppose that
 * the unexpired replicated session names backend A, and the follower's Pound now picks backend B.
 * The follower then sends the leader a session record with backend A and the new timestamp, so that
 * the client returns to A. If the client is still using B after 10 s, the follower sends a record
 * with backend B. The same rule applies to nftables maps.
 */
@NullMarked
package io.ssyncd.node.merge;

import org.jspecify.annotations.NullMarked;
