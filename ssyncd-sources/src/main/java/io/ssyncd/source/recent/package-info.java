/**
 * Ingests entries from the kernel's xt_recent tables. The package contains the table parser, the
 * jiffies clock, the poller, and the conntrack listener that signals new clients. Start with {@link
 * RecentSource}.
 *
 * <p>Jiffies are compared raw to detect changes, because converting them to wall-clock time jitters
 * by one tick. If {@code recent.proc-dir} belongs to another network namespace, conntrack events
 * describe the wrong flows; this costs only extra polls within the CPU budget.
 *
 * <p>When {@code conntrack} reports a new flow, the daemon polls only the tables that take at most
 * 5 ms of CPU time to read. Larger tables keep their regular schedule, so a port scan cannot force
 * expensive reads. These early polls use at most 2% of a core, in addition to 6% for regular polls.
 * Dropped packets and packets of existing flows trigger no early poll, because {@code conntrack}
 * does not report them.
 *
 * <p>If {@code recent.policies} sets a lifetime, the daemon removes a written entry from the kernel
 * at its original expiry time. The leader deletes the entry from the replicated state 10 s after
 * that expiry time.
 *
 * <p>To distinguish a deleted entry from a recreated table, the daemon keeps each table's {@code
 * /proc} file open. Reads from that descriptor fail once the kernel has destroyed the table. Inode
 * numbers cannot serve this purpose, because the kernel reuses them. Members also remember the last
 * 65,536 deletions. Remembering deletions keeps a former leader that rejoins from replicating
 * deleted entries that are still in its kernel.
 *
 * <p>A deletion takes about 0.2 s to replicate. If the leader dies or the table is recreated within
 * that time, the deleted entry is written back.
 */
@NullMarked
package io.ssyncd.source.recent;

import org.jspecify.annotations.NullMarked;
