/**
 * Reads changes from the kernel's xt_recent tables for replication. The package contains the table
 * parser, the poller, a clock that converts jiffies (kernel ticks) to wall-clock time, and a
 * conntrack listener that signals new clients. Start with {@link RecentSource}.
 *
 * <p><b>Change detection.</b> The poller compares timestamps in jiffies, because the conversion to
 * wall-clock time can vary by one tick.
 *
 * <p><b>Early polls.</b> When conntrack reports a new flow, the daemon polls early, but only the
 * tables that take at most 5 ms of CPU time to read. A port scan therefore cannot force expensive
 * reads. Early polls use at most 2% of a core, in addition to 6% for regular polls. conntrack does
 * not report dropped packets or packets of existing flows, so those trigger no early poll. If
 * {@code recent.proc-dir} belongs to another network namespace, conntrack reports unrelated flows,
 * which only causes needless early polls.
 *
 * <p><b>Expiry.</b> If {@code recent.policies} sets an entry lifetime, the daemon removes each
 * entry that it restored from the kernel at the entry's original expiry time. The leader deletes
 * the entry from the replicated state 10 s later.
 *
 * <p><b>Re-created tables.</b> Entries that vanish because their table was re-created must not
 * count as deleted. The daemon therefore keeps each table's {@code /proc} file open: reads from it
 * fail once the kernel has destroyed the table. Inode numbers cannot reveal this, because the
 * kernel reuses them.
 *
 * <p><b>Deletions.</b> Members remember the last 65,536 deletions, so that a former leader that
 * rejoins does not replicate deleted entries that are still in its kernel. A deletion takes about
 * 0.2 s to replicate. If the leader dies or the table is re-created within that time, the deleted
 * entry is restored to the kernel.
 */
@NullMarked
package io.ssyncd.source.recent;

import org.jspecify.annotations.NullMarked;
