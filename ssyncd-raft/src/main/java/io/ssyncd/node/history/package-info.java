/**
 * Reconstructs the change history of records by scanning the Raft log on demand, without keeping
 * any history in memory. Start with {@link Histories}.
 *
 * <p>One scan runs at a time, and four more may wait. Each response states how far back in the Raft
 * log the scan began. After {@code snapshot restore}, the {@code history} command shows each
 * record's value from the snapshot file, even if the restore kept a newer value instead.
 *
 * <p>There is deliberately no index from records to log entries, because it would cost 8 bytes per
 * record. Such an index would also find only a session's latest update, not the log entry that
 * assigned its backend.
 */
@NullMarked
package io.ssyncd.node.history;

import org.jspecify.annotations.NullMarked;
