/**
 * Corrects the timestamps of kernel records for clock offsets between members. Internal API. Start
 * with {@link LeaderClockOffset}.
 *
 * <p>Each member estimates the other members' offsets from request round trips. Offsets are stored
 * against the monotonic clock, so a step of the local wall clock does not affect them. An offset or
 * a change below 5 ms, or below the estimate's error, is ignored, because every write would
 * otherwise rewrite every kernel entry. {@code cluster.clock-limit} is not used as that threshold,
 * because the limit would become the error.
 *
 * <p>If a new leader's clock differs from the previous leader's by more than these limits, the new
 * leader first writes the records to its kernel with corrected timestamps. It then replicates all
 * kernel records again with timestamps from its own clock, which takes about 2 s for 100,000
 * entries. Members therefore need only the current leader's offset. A leader that dies during this
 * conversion leaves timestamps from both clocks in the replicated state.
 *
 * <p>Timestamps are not corrected if the new leader never had contact with the previous leader. A
 * leader whose clock is ahead by more than an entry's lifetime then deletes valid entries; the
 * warning {@code clock-offset} reports such a clock. Timestamps are also not corrected after the
 * leader's clock has jumped by 2 s or more. If that clock jumps forward by one minute, the entries
 * ingested afterwards expire one minute late.
 */
@NullMarked
package io.ssyncd.node.clock;

import org.jspecify.annotations.NullMarked;
