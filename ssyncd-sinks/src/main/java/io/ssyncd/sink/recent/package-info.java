/**
 * Writes replicated entries into the kernel's xt_recent tables, using the commands that the loaded
 * module supports. Start with {@link RecentSink}. {@code RecentWriteExecutor} processes the tables
 * of one write request. {@code RecentWritePlan} decides what to write and what to evict, {@code
 * RecentTableWriter} executes the plan with one of three writers, and {@code
 * RecentTableWriteVerifier} verifies the rows. {@code RecentTableEraser} deletes rows at an
 * operator's request.
 *
 * <p>Pending expiries are derived from the rows that this member wrote, so a second write does not
 * extend them. After a restart, the daemon treats rows with a ttl of 0 as its own, because packets
 * do not create such rows.
 *
 * <p>A write removes a row that the cluster no longer holds if this member wrote the row and no
 * packet has touched it, or if the row was last seen before its entry was deleted. It also removes
 * a row whose client has since moved to another table of the same farm. Other rows stay and are
 * reported as {@code extra}.
 *
 * <p>The optional kernel module adds one {@code /proc} command that writes an entry with its
 * original timestamps. If you change what the command does, you must also change the module's
 * version string, {@code ssyncd-restore-1}. Writing through the module follows three rules:
 *
 * <ul>
 *   <li>The module parses a line before it takes the lock, so parsing delays no packets and an
 *       invalid line changes nothing.
 *   <li>The module holds a reference to the table's network namespace. Without the reference,
 *       destroying the namespace during a large write locks up the machine.
 *   <li>The kernel treats the entry written last as the most recently used one. ssyncd writes the
 *       oldest entries first to preserve their order.
 * </ul>
 *
 * <p>The stock {@code xt_recent} holds no reference to the network namespace while it handles a
 * read or a {@code +ADDRESS} write. Judging by the kernel source, the stock module can therefore
 * lock up the machine if a process in another namespace accesses a table while the table's
 * namespace is being destroyed.
 *
 * <p>These alternatives to the module were rejected:
 *
 * <ul>
 *   <li>A second module beside {@code xt_recent} cannot access the tables or their lock, which are
 *       {@code static} in {@code xt_recent.c}.
 *   <li>A patch can apply with fuzz and produce wrong code that compiles.
 *   <li>nftables sets do not store hit times, so they cannot express {@code --hitcount}.
 * </ul>
 */
@NullMarked
package io.ssyncd.sink.recent;

import org.jspecify.annotations.NullMarked;
