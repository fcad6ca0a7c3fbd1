/**
 * Writes entries into the kernel's xt_recent tables, with what its module understands: an {@code
 * OrderedWrite} goes from table to table, a {@code WritePlan} says what goes in and what gives way,
 * a {@code TableWrite} carries it out with one of three writers, and {@code ReadBack} holds the
 * rows against the entries afterwards. An {@code Erasure} is what operators want gone.
 *
 * <p>Pending expiries are derived from the rows that this member wrote, so a second write does not
 * extend them. After a restart, the daemon treats rows with a ttl of 0 as its own, because packets
 * do not create such rows.
 *
 * <p>A write removes a row that the cluster no longer holds if this member wrote the row and no
 * packet has touched it, or if the row was last seen before its entry was deleted. It also removes
 * a row whose client has since moved to another table of the same farm. Other rows stay and are
 * reported as {@code extra}.
 */
@NullMarked
package io.ssyncd.sink.recent;

import org.jspecify.annotations.NullMarked;
