package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides how soon sessions are restored to a restarted proxy. The first restart is handled
 * immediately, because clients are waiting. Repeated restarts get an exponential backoff.
 */
final class Replacements {
  /** The backoff is reset after the proxy has run this long without a restart. */
  private static final Duration CALM = Duration.ofMinutes(1);

  private static final Duration MOST = Duration.ofSeconds(10);

  private final Backoff flapping;
  private @Nullable Long lastNanos;

  /**
   * @param first the delay after the second restart, which doubles with each further restart
   */
  Replacements(Duration first) {
    this.flapping = new Backoff(first, MOST);
  }

  /** Records a proxy restart and returns the delay before its sessions are restored. */
  Duration pause(long nowNanos) {
    boolean calm = lastNanos == null || nowNanos - lastNanos > CALM.toNanos();
    lastNanos = nowNanos;
    if (calm) {
      flapping.reset();
      return Duration.ZERO;
    }
    return flapping.next();
  }
}
