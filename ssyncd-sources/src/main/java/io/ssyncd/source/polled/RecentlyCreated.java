package io.ssyncd.source.polled;

import io.ssyncd.session.SessionKey;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Remembers the sessions that this host created because it had none for the client. If the cluster
 * had one, the client was rebalanced by accident, and keeps its earlier backend unless it stays on
 * the new one for {@link #SETTLED}. Only the latest sessions are remembered; for the others the
 * newer record wins. Thread-safe.
 */
public final class RecentlyCreated {
  /** Longer than a VIP stays on a balancer that it only passes through. */
  static final Duration SETTLED = Duration.ofSeconds(10);

  private static final int MOST = 16_384;
  private static final long LONG_AGO = Long.MIN_VALUE;

  private final Map<SessionKey, Long> createdMs = new LinkedHashMap<>();

  /** Notes a new session. Only the first call for a key counts. */
  public synchronized void created(SessionKey key, long atMs) {
    createdMs.putIfAbsent(key, atMs);
    if (createdMs.size() > MOST) {
      createdMs.remove(createdMs.keySet().iterator().next());
    }
  }

  /** Notes that this host dropped a session on purpose, so that its next one is no accident. */
  public synchronized void dropped(SessionKey key) {
    createdMs.remove(key);
    created(key, LONG_AGO);
  }

  /** Whether a session that was used at that time was created here and has not settled. */
  public synchronized boolean isUnsettled(SessionKey key, long usedMs) {
    return usedMs < createdMs.getOrDefault(key, LONG_AGO) + SETTLED.toMillis();
  }
}
