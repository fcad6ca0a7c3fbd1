/**
 * What sources see, brought to the log in batches, within the bounds of the table. Internal: no API
 * for programs.
 *
 * <p>An overflow of an ingest queue does not discard the changes that are already queued. A large
 * Pound sends its sessions faster than the log commits them, so a resync that started over after
 * each overflow would never finish. A deletion that a full queue drops is queued again later,
 * because the source remembers each deletion until the record is gone from the replicated state.
 */
@NullMarked
package io.ssyncd.node.ingest;

import org.jspecify.annotations.NullMarked;
