package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The sessions that ssyncd has written to Pound since Pound's last session dump. Thread-safe.
 * Programs outside ssyncd should not use this class.
 *
 * <p>These sessions are tracked separately because Pound sends no events for them, and the {@link
 * Mirror} contains only sessions that Pound has reported. A large farm is rarely dumped, so this
 * set may contain all of that farm's sessions.
 */
public final class SessionsWrittenSinceDump {
  private static final int MIN_ADDED_PER_PRUNING = 10_000;

  private final Mirror sessions;
  private final Mirror reported;
  private final Predicate<HttpSession> expired;
  private final Executor background;

  /**
   * The number of sessions added since expired sessions were last removed. Only the thread that
   * writes to Pound uses this field.
   */
  private long addedSincePruning;

  SessionsWrittenSinceDump(
      PoundLinkConfig config,
      Mirror reported,
      Predicate<HttpSession> expired,
      Executor background) {
    // The capacity must be well above the configured session limit, because expired sessions also
    // take up space until removeExpiredSessionsIfDue removes them.
    long bound = 2L * (config.maxSessions() + (long) MIN_ADDED_PER_PRUNING);
    this.sessions = new Mirror(config.farm(), (int) Math.min(Integer.MAX_VALUE, bound));
    this.reported = reported;
    this.expired = expired;
    this.background = background;
  }

  /** Adds sessions that are about to be sent. Must be called on the thread that writes to Pound. */
  public void addAll(List<HttpSession> sessionsToSend) {
    for (HttpSession session : sessionsToSend) {
      Mirrored unused = sessions.put(session, 0);
    }
    addedSincePruning += sessionsToSend.size();
  }

  /**
   * Removes expired sessions from this set and from the local copy of Pound's sessions. This
   * cleanup is needed because Pound does not report most deletions that happen while ssyncd writes
   * to it. The cleanup runs only after enough sessions have been added, so its amortised cost per
   * session is constant.
   *
   * <p>Call this method only on a standby, on the thread that writes to Pound. A leader must keep
   * the expired sessions until Pound's next session dump, after which the leader replicates their
   * deletion.
   */
  public void removeExpiredSessionsIfDue() {
    if (addedSincePruning >= Math.max(MIN_ADDED_PER_PRUNING, (size() + reported.size()) / 4)) {
      addedSincePruning = 0;
      background.execute(
          () -> {
            sessions.removeIf(expired);
            reported.removeIf(expired);
          });
    }
  }

  /**
   * Returns whether this set has reached its size limit. A session dump from Pound frees space,
   * because the sessions that Pound reports are removed from this set.
   */
  boolean isFull() {
    return size() >= sessions.bound();
  }

  /** Returns the sent session with the given key, or null. */
  public @Nullable HttpSession get(HttpKey key) {
    return size() == 0 ? null : sessions.get(key);
  }

  /** Removes and returns the sent session with the given key, or returns null. */
  public @Nullable HttpSession remove(HttpKey key) {
    Mirrored removed = size() == 0 ? null : sessions.remove(key);
    return removed == null ? null : removed.session();
  }

  /** Removes the matching sessions one by one, so that other threads can add more meanwhile. */
  public void removeIf(Predicate<HttpSession> filter) {
    sessions.removeIf(filter);
  }

  /** Returns a snapshot of the keys. */
  public Iterable<HttpKey> keys() {
    return sessions.keys();
  }

  public int size() {
    return sessions.size();
  }
}
