package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tracks a Pound process that sends no session events, and schedules rechecks because the diagnosis
 * may be wrong. Rechecks back off, since each one leaves a dummy session in Pound until its next
 * expiry sweep. Thread-safe.
 */
final class DeafVerdict {
  private final Backoff pauses;
  private @Nullable PeerProcess process;
  private int dumps;
  private long againNanos;

  DeafVerdict(PoundLinkConfig.BackOff pauses) {
    this.pauses = pauses.newBackoff();
  }

  /**
   * Records that a dump from the process returned no events.
   *
   * @return the number of consecutive such dumps
   */
  synchronized int passed(PeerProcess on, long nowNanos) {
    dumps = on.equals(process) ? dumps + 1 : 1;
    process = on;
    if (dumps == 1) {
      pauses.reset();
    }
    againNanos = nowNanos + pauses.next().toNanos();
    return dumps;
  }

  /** Resets the backoff after Pound was shown to send events. */
  synchronized void lifted() {
    process = null;
    dumps = 0;
  }

  /**
   * Returns how long to wait before checking the process again, or zero if it may be checked now.
   */
  synchronized Duration pause(PeerProcess of, long nowNanos) {
    boolean waits = of.equals(process) && againNanos - nowNanos > 0;
    return waits ? Duration.ofNanos(againNanos - nowNanos) : Duration.ZERO;
  }
}
