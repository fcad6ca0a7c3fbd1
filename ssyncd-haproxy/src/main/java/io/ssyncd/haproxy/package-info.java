/**
 * Connects a member to its HAProxy, and writes replicated entries to the stick tables. The whole
 * module is internal. Each subpackage may use only those before it: {@code peers}, {@code admin},
 * {@code table}, {@code reconcile}, {@code share}, {@code active}, {@code link}, {@code override}
 * and {@code monitor}.
 *
 * <h2>Standby sync</h2>
 *
 * <p>A standby starts a write as soon as it has applied a log entry, so {@code
 * cluster.commit-interval} bounds the rate of writes under normal load. These writes neither wait
 * for the default CPU limit nor use up the share of Pound and the kernel. If you set {@code
 * haproxy.materialise-interval}, the standby pauses after each write. If you set {@code
 * follower.cpu-percent}, that limit covers HAProxy too. Neither setting delays the first write to a
 * new HAProxy process.
 *
 * <p>The applying thread sends a small write itself, and counts it as written once the socket has
 * taken it. If HAProxy leaves a barrier unanswered for half a second, further writes are queued and
 * count as lag. They fail when the connection ends, and the next connection starts with a full
 * write.
 *
 * <p>The link writes the other balancers' direct messages, an active-standby leader's commits, and
 * the commits that arrive during a long write. It does so between the chunks of any other work.
 *
 * <p>A reload breaks the running write, and the new process needs a full write. A member that was
 * ready therefore reports a failed write or an unfinished refill only after two seconds ({@code
 * ReloadGrace}). A new leader's first write gets no such delay.
 *
 * <h2>Bounds</h2>
 *
 * <ul>
 *   <li>A message holds at most 16 KiB, a table name 255 bytes and a server name 1,024 bytes, and
 *       there are at most 4,096 tables. Beyond that, the connection ends with {@code
 *       haproxy-malformed}.
 *   <li>A table's mirror holds a quarter more than its {@code size}; see {@code Evictions}. All
 *       mirrors hold twice {@code haproxy.max-entries}, and then raise {@code haproxy-table-full}.
 *       Only the tables below an equal share of that limit still grow.
 *   <li>The queues of changes are listed in docs/internals/design/active-active.md.
 *   <li>If more than 262,144 keys await a standby's write, the next write compares all entries.
 *   <li>The compressed list of tables and servers holds 256 KiB, or more than 20,000 servers. A
 *       larger one is sent without servers, with {@code haproxy-servers-unchecked}.
 *   <li>A response on the admin socket, except a list of keys, may have 16 MiB and pause for 1 s.
 *       Beyond that, {@code haproxy-admin-socket} is raised.
 * </ul>
 */
@NullMarked
package io.ssyncd.haproxy;

import org.jspecify.annotations.NullMarked;
