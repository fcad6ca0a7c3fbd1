package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides how soon sessions are restored to a restarted proxy. The first restart is handled
 * immediately, because clients are waiting. Repeated restarts get an exponential backoff.
 */
final class ProxyRestartBackoff {
  /** The backoff is reset after the proxy has run this long without a restart. */
  private static final Duration RESET_AFTER = Duration.ofMinutes(1);

  private static final Duration MAX_DELAY = Duration.ofSeconds(10);

  private final Backoff backoff;
  private @Nullable Long lastNanos;

  /**
   * @param first the delay after the second restart, which doubles with each further restart
   */
  ProxyRestartBackoff(Duration first) {
    this.backoff = new Backoff(first, MAX_DELAY);
  }

  /** Records a proxy restart and returns the delay before its sessions are restored. */
  Duration nextDelay(long nowNanos) {
    boolean wasStable = lastNanos == null || nowNanos - lastNanos > RESET_AFTER.toNanos();
    lastNanos = nowNanos;
    if (wasStable) {
      backoff.reset();
      return Duration.ZERO;
    }
    return backoff.nextDelay();
  }
}
