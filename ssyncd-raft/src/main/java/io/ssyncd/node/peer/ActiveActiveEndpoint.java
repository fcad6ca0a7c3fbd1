package io.ssyncd.node.peer;

import io.ssyncd.session.SessionRecord;
import java.time.Duration;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An endpoint whose proxy can serve clients on all members at once. In that mode, every member
 * proposes its changes to the leader and writes what it applies, whatever its Raft role is. See
 * docs/internals/design/active-active.md. Thread-safe.
 */
public interface ActiveActiveEndpoint extends ProposingEndpoint {
  /** Returns whether this member is configured to serve at the same time as the others. */
  boolean isActiveActive();

  /** Returns how long this member's oldest change has waited for its commit. Never blocks. */
  Duration lag();

  /** Returns whether the proxy has started empty, and is still being filled. Never blocks. */
  boolean isRefilling();

  /**
   * Visits the counters that members exchange without the log. The visitor receives the name of the
   * member that counted them, or null for this member. The cost grows with their number.
   */
  void visitCounters(BiConsumer<@Nullable String, SessionRecord> visitor);
}
