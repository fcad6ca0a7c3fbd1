package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.session.Feed;
import java.time.Duration;

/**
 * Delays the report of a problem that every reload of HAProxy can cause. A reload breaks the
 * running write, and the new process needs a full write. Other record kinds get no delay. Guarded
 * by its owner's lock.
 */
final class ReloadGrace {
  static final Duration PERIOD = Duration.ofSeconds(2);

  private final boolean reloads;
  private final GracePeriod grace = new GracePeriod(PERIOD);

  ReloadGrace(Feed feed) {
    reloads = feed.kind().isInheritedAtReload();
  }

  /** Records that the problem exists, and returns whether it is too recent to be reported. */
  boolean excusesProblem(long nowNanos) {
    return reloads && !grace.update(/* holds= */ true, nowNanos);
  }

  void onProblemEnded() {
    grace.reset();
  }
}
