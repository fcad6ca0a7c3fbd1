/**
 * Finds the records that differ between two members. Both members freeze a copy of their replicated
 * state at the same log entry (a mark). The coordinating member compares the digests of each farm,
 * table and map, then those of hash buckets, and finally the records in differing buckets. Start
 * with {@link io.ssyncd.node.diff.TableDiffs}.
 *
 * <p>Session keys that could contain passwords are compared but not shown. A member takes part in
 * at most two comparisons at once, and releases a frozen copy one minute after the last request.
 */
@NullMarked
package io.ssyncd.node.diff;

import org.jspecify.annotations.NullMarked;
