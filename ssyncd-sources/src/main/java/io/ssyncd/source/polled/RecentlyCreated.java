package io.ssyncd.source.polled;

import io.ssyncd.session.SessionKey;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Remembers the sessions that this host created because it had none for the client. If the cluster
 * had one, the client was rebalanced by accident, and keeps its earlier backend unless it stays on
 * the new one for {@link #SETTLED}. Only the latest sessions are remembered; for the others the
 * newer record wins. Thread-safe.
 */
public final class RecentlyCreated {
  /** Longer than a VIP stays on a balancer that it only passes through. */
  static final Duration SETTLED = Duration.ofSeconds(10);

  /** An entry that was not noted again for this long belongs to an earlier session. */
  static final Duration EXPIRY = Duration.ofMinutes(10);

  private static final int MAX_ENTRIES = 16_384;
  private static final long LONG_AGO = Long.MIN_VALUE;

  private record Entry(long createdMs, long notedMs) {}

  /** The entry that was noted least recently comes first. */
  private final Map<SessionKey, Entry> entries = new LinkedHashMap<>();

  /** Notes a new session. Repeated calls within {@link #EXPIRY} keep the first creation time. */
  public synchronized void created(SessionKey key, long atMs) {
    Entry before = entries.get(key);
    boolean isNew = before == null || atMs - before.notedMs() >= EXPIRY.toMillis();
    put(key, new Entry(isNew ? atMs : Objects.requireNonNull(before).createdMs(), atMs));
  }

  /** Notes that this host dropped a session on purpose, so that its next one is no accident. */
  public synchronized void dropped(SessionKey key, long atMs) {
    put(key, new Entry(LONG_AGO, atMs));
  }

  /** Forgets a session that has reached its TTL. */
  public synchronized void expired(SessionKey key) {
    entries.remove(key);
  }

  /** Whether a session that was used at that time was created here and has not settled. */
  public synchronized boolean isUnsettled(SessionKey key, long usedMs) {
    Entry entry = entries.get(key);
    return entry != null && usedMs < entry.createdMs() + SETTLED.toMillis();
  }

  private void put(SessionKey key, Entry entry) {
    entries.remove(key);
    entries.put(key, entry);
    if (entries.size() > MAX_ENTRIES) {
      entries.remove(entries.keySet().iterator().next());
    }
  }
}
