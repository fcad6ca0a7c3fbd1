package io.ssyncd.node.feed;

import io.ssyncd.session.Feed;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Delays the report of a problem that every reload of HAProxy can cause. A reload breaks the
 * running write, and the new process needs a full write. Other record kinds get no delay. Guarded
 * by its owner's lock.
 */
final class ReloadGrace {
  static final Duration PERIOD = Duration.ofSeconds(2);

  private final boolean reloads;
  private @Nullable Long problemSinceNanos;

  ReloadGrace(Feed feed) {
    reloads = feed.kind().isInheritedAtReload();
  }

  /** Records that the problem exists, and returns whether it is too recent to be reported. */
  boolean excusesProblem(long nowNanos) {
    if (problemSinceNanos == null) {
      problemSinceNanos = nowNanos;
    }
    return reloads && nowNanos - problemSinceNanos < PERIOD.toNanos();
  }

  void onProblemEnded() {
    problemSinceNanos = null;
  }
}
