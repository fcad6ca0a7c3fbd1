/**
 * Corrects the timestamps of records for clock offsets between members. This applies to every kind
 * except Pound sessions. HAProxy's entries have their own {@link StickTableClock}. Internal API.
 * Start with {@link LeaderClockOffset}.
 *
 * <p>Each member estimates the other members' offsets from request round trips. Offsets are stored
 * relative to the monotonic clock, so a step of the local wall clock does not affect them. An
 * offset, or a change of an offset, is ignored if it is below 5 ms or below the estimate's error.
 * Otherwise every write would update the timestamp of every kernel entry. {@code
 * cluster.clock-limit} is not used as this threshold, because timestamps could then be wrong by
 * that much.
 *
 * <p>If a new leader's clock differs from the previous leader's by more than the threshold, the new
 * leader first writes the records to its kernel with corrected timestamps. It then replicates all
 * kernel records again with timestamps from its own clock, which takes about 2 s for 100,000
 * entries. Members therefore need only the current leader's offset. A leader that dies during this
 * conversion leaves timestamps from both clocks in the replicated state.
 *
 * <p>Timestamps are not corrected in two cases:
 *
 * <ul>
 *   <li>The new leader never had contact with the previous leader. If the new leader's clock is
 *       ahead by more than an entry's lifetime, it deletes valid entries. The warning {@code
 *       clock-offset} reports such a clock.
 *   <li>The leader's clock has jumped by 2 s or more. For example, after a forward jump of one
 *       minute, the entries that the leader replicates afterwards expire one minute late.
 * </ul>
 */
@NullMarked
package io.ssyncd.node.clock;

import org.jspecify.annotations.NullMarked;
