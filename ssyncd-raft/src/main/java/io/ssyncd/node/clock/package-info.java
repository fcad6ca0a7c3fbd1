/**
 * The ages of kernel tables' entries, which were stamped by the clocks of several members.
 * Internal: no API for programs.
 *
 * <p>Offsets are kept against the monotonic clock, so a step of either wall clock does not affect
 * them. An estimate that changes by less than 5 ms, or by less than its own error, is not followed,
 * because every write would otherwise rewrite every kernel entry. {@code cluster.clock-limit} is
 * not used as that threshold, because the limit would become the error. A leader that dies while it
 * converts the records to its own time leaves timestamps from both clocks in the replicated state.
 */
@NullMarked
package io.ssyncd.node.clock;

import org.jspecify.annotations.NullMarked;
