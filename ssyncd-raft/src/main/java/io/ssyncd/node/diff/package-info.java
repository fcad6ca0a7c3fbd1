/**
 * Which records differ between two members. Each freezes its table at one entry of the log, a mark;
 * the member that was asked compares the digests of their scopes, then of buckets of records where
 * these differ, then the records of buckets that differ. {@link io.ssyncd.node.diff.TableDiffs}
 * asks and answers; {@code FrozenTables} holds what is compared.
 *
 * <p>Session keys that could contain passwords are compared but not shown. A member takes part in
 * at most two comparisons at once, and releases a frozen view one minute after the last request.
 */
@NullMarked
package io.ssyncd.node.diff;

import org.jspecify.annotations.NullMarked;
