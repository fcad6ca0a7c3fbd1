package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.internal.ClockOffset;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Estimates another member's clock offset from request and response timestamps, as NTP does. The
 * recent sample with the shortest round trip is used, and the error is at most half that round
 * trip. Local timestamps are monotonic, so a step of the local clock does not affect the samples. A
 * step of the remote clock makes the samples disagree, and the older samples are then discarded.
 * Not thread-safe.
 */
final class ClockSamples {
  /** The number of recent clock samples that are kept. */
  static final int WINDOW = 16;

  /**
   * The largest change of the clock offset, in microseconds, that is attributed to gradual NTP
   * adjustment rather than to a clock step.
   */
  private static final long SLEW_TOLERANCE_MICROS = 5_000;

  private final long[] offsets = new long[WINDOW];
  private final long[] delays = new long[WINDOW];
  private int count;

  /**
   * Adds a clock sample. All times are in microseconds.
   *
   * @param requestSentMicros the local monotonic time when the request was sent
   * @param peerReceivedMicros the remote wall-clock time when the request arrived
   * @param peerRespondedMicros the remote wall-clock time when the response was sent
   * @param responseReceivedMicros the local monotonic time when the response arrived
   */
  void add(
      long requestSentMicros,
      long peerReceivedMicros,
      long peerRespondedMicros,
      long responseReceivedMicros) {
    long delay =
        responseReceivedMicros - requestSentMicros - (peerRespondedMicros - peerReceivedMicros);
    if (delay < 0) {
      // A negative round-trip time means that the remote clock was stepped during the exchange.
      return;
    }
    // This is NTP's clock offset formula, rearranged so that no intermediate sum can overflow.
    long offset = peerReceivedMicros - requestSentMicros - delay / 2;
    if (count > 0) {
      int best = indexOfSampleWithShortestRoundTrip();
      long deviation = Math.abs(offset - offsets[best]);
      if (deviation > (delay + delays[best]) / 2 + SLEW_TOLERANCE_MICROS) {
        count = 0;
      }
    }
    int at = count++ % WINDOW;
    offsets[at] = offset;
    delays[at] = delay;
  }

  /**
   * Returns how far the remote wall clock is ahead of the local one, or null without a sample.
   *
   * @param wallMinusMonotonicMicros the local wall-clock time minus the local monotonic time, in
   *     microseconds
   */
  @Nullable ClockOffset estimateOffset(long wallMinusMonotonicMicros) {
    if (count == 0) {
      return null;
    }
    int best = indexOfSampleWithShortestRoundTrip();
    return new ClockOffset(
        Duration.ofNanos((offsets[best] - wallMinusMonotonicMicros) * 1000),
        Duration.ofNanos(delays[best] * 500));
  }

  private int indexOfSampleWithShortestRoundTrip() {
    int best = 0;
    for (int i = 1; i < Math.min(count, WINDOW); i++) {
      if (delays[i] < delays[best]) {
        best = i;
      }
    }
    return best;
  }
}
