/**
 * The Raft state machine that holds the replicated records, with its digests and snapshots. Start
 * with {@link SessionTable}.
 *
 * <p>Applying an entry must be deterministic, so it does not depend on a clock, a size limit or the
 * local configuration. The member that proposes an entry handles those.
 */
@NullMarked
package io.ssyncd.table.state;

import org.jspecify.annotations.NullMarked;
