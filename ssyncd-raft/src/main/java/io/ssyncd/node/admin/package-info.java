/**
 * Implements operator requests: writes, commands, clears, purges, snapshots and imports. Internal
 * API. Start with {@link OperatorCommandExecutor}.
 *
 * <h2>Snapshot restore</h2>
 *
 * <p>A snapshot restore takes effect when its last log entry is applied. The leader then acts as if
 * newly elected: it writes the restored state to its proxies and kernel before it resumes
 * replicating their changes. Applying that last entry blocks other entries for about 1 s per two
 * million records. During the restore, members hold both the old and the restored state in memory,
 * and {@code purge} is rejected. A restore does not start or stop the replication of any farm.
 *
 * <p>{@code ssyncdctl} reads and writes snapshot files with the operator's permissions and
 * transfers them over the control socket. The operator can force the restore of a file from another
 * cluster, but not of a file that is damaged or has a newer format.
 *
 * <h2>Clear and purge</h2>
 *
 * <p>The cluster stores the time of each {@code clear} or {@code purge} command. Local records that
 * were last used before that time are not replicated, so deleted records do not come back. ssyncd
 * stores a time rather than hashes of the purged keys, because a purged IPv4 address could be
 * recovered from its hash by brute force.
 *
 * <ul>
 *   <li>The stored time applies to the whole farm, table or map. After you purge one client,
 *       another client's unreplicated record is therefore replicated only when that client next
 *       uses it.
 *   <li>The time never expires once all members run 1.2.0 or later. Until then, the cluster forgets
 *       it after 4,096 further operator commands or elections.
 *   <li>A member that runs ssyncd 1.0.0 stores the times that other members record, but ignores
 *       them and records none itself.
 *   <li>If {@code purge} finds no matching replicated record, the cluster does not store the time
 *       of the command. A matching session that exists only in one Pound can then still be
 *       replicated later.
 * </ul>
 */
@NullMarked
package io.ssyncd.node.admin;

import org.jspecify.annotations.NullMarked;
