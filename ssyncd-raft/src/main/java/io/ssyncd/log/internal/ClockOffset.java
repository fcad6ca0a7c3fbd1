package io.ssyncd.log.internal;

import java.time.Duration;

/**
 * The estimated offset between another member's wall clock and the local wall clock.
 *
 * @param ahead how far the other clock is ahead; negative if it is behind
 * @param error the maximum error of the estimate, provided that neither clock is stepped
 */
public record ClockOffset(Duration ahead, Duration error) {
  /** An offset of zero with no estimation error. */
  public static final ClockOffset NONE = new ClockOffset(Duration.ZERO, Duration.ZERO);
}
