package io.ssyncd.sink.recent;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentRow;
import org.jspecify.annotations.Nullable;

/**
 * An xt_recent entry that is to be written to the kernel.
 *
 * @param entry the replicated entry
 * @param existingRow the kernel's current row for that address, or null if there is none
 */
record RecentEntryToWrite(
    RecentEntry entry, RecentAddress address, @Nullable RecentRow existingRow) {}
