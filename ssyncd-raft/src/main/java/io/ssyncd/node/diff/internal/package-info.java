/**
 * Finds the records that differ between two members. Start with {@link TableDiffs}.
 *
 * <p>Both members copy their replicated state when they apply the same log entry. The member that
 * runs the comparison first compares the digests of each farm, table and map. It then compares the
 * digests of hash buckets, and finally the records in the buckets that differ.
 *
 * <p>Session keys that could contain passwords are compared but not shown. A member takes part in
 * at most two comparisons at once, and releases its copy one minute after the last request.
 */
@NullMarked
package io.ssyncd.node.diff.internal;

import org.jspecify.annotations.NullMarked;
