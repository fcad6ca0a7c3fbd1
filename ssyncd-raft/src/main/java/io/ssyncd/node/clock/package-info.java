/**
 * The ages of kernel tables' entries, which were stamped by the clocks of several members.
 * Internal: no API for programs.
 *
 * <p>Offsets are kept against the monotonic clock, so a step of either wall clock does not affect
 * them. An estimate that changes by less than 5 ms, or by less than its own error, is not followed,
 * because every write would otherwise rewrite every kernel entry. {@code cluster.clock-limit} is
 * not used as that threshold, because the limit would become the error. A leader that dies while it
 * converts the records to its own time leaves timestamps from both clocks in the replicated state.
 *
 * <p>A new leader can convert the entries' timestamps to its own clock only if it has measured its
 * offset from the previous leader's clock. Without that measurement, a leader whose clock is ahead
 * by more than an entry's lifetime deletes entries that are still valid. The warning {@code
 * clock-offset} reports such a clock.
 *
 * <p>Each member estimates the clock offsets of all other members from request round trips. Offsets
 * below 5 ms, or below the estimate's error, are ignored. If a new leader's clock differs from the
 * previous leader's by more than these limits, the new leader first writes the records to its
 * kernel with corrected timestamps. The new leader then replicates all kernel records again with
 * timestamps from its own clock, which takes about 2 s for 100,000 entries. As a result, members
 * need to know only the current leader's offset, not those of past leaders.
 *
 * <p>Timestamps are not corrected for clock offsets in two cases: the new leader never had contact
 * with the previous leader, or the leader's clock has jumped by 2 s or more. If the leader's clock
 * jumps forward by one minute, for example, the entries that it ingests afterwards expire one
 * minute late.
 */
@NullMarked
package io.ssyncd.node.clock;

import org.jspecify.annotations.NullMarked;
