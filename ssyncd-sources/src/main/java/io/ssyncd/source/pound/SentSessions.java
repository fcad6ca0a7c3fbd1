package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The sessions that were written to Pound since its last dump. Pound does not report those, so the
 * {@link Mirror} lacks them. A large farm is rarely dumped, so they may be all of its sessions.
 * Thread-safe. Programs outside ssyncd should not use this class.
 */
public final class SentSessions {
  private static final int MIN_ADDED_PER_PRUNING = 10_000;

  private final Mirror sessions;
  private final Mirror reported;
  private final Predicate<HttpSession> expired;
  private final Executor background;

  /** Owned by the writing thread. */
  private long addedSincePruning;

  SentSessions(
      PoundLinkConfig config,
      Mirror reported,
      Predicate<HttpSession> expired,
      Executor background) {
    // Expired sessions take room until they are pruned.
    long bound = 2L * (config.maxSessions() + (long) MIN_ADDED_PER_PRUNING);
    this.sessions = new Mirror(config.farm(), (int) Math.min(Integer.MAX_VALUE, bound));
    this.reported = reported;
    this.expired = expired;
    this.background = background;
  }

  /** Adds sessions that are about to be sent. For the writing thread. */
  public void add(List<HttpSession> sent) {
    for (HttpSession session : sent) {
      Mirrored unused = sessions.put(session, 0);
    }
    addedSincePruning += sent.size();
  }

  /**
   * Forgets expired sessions, here and in the mirror, because Pound does not report most of those
   * that it deletes during a write. The cost is proportional to the number of added sessions. For
   * the writing thread of a standby: a leader replicates such deletions after a dump.
   */
  public void pruneIfDue() {
    if (addedSincePruning >= Math.max(MIN_ADDED_PER_PRUNING, (size() + reported.size()) / 4)) {
      addedSincePruning = 0;
      background.execute(
          () -> {
            sessions.removeIf(expired);
            reported.removeIf(expired);
          });
    }
  }

  /** Returns whether further sessions cannot be recorded until a dump has confirmed these. */
  boolean isFull() {
    return size() >= sessions.bound();
  }

  /** Returns the sent session of that key, or null. */
  public @Nullable HttpSession get(HttpKey key) {
    return sessions.get(key);
  }

  /** Removes and returns the sent session of that key, or returns null. */
  public @Nullable HttpSession remove(HttpKey key) {
    Mirrored removed = sessions.remove(key);
    return removed == null ? null : removed.session();
  }

  /** Removes the matching sessions one by one, so that other threads can add more meanwhile. */
  public void removeIf(Predicate<HttpSession> test) {
    sessions.removeIf(test);
  }

  /** Returns the keys as of now. */
  public Iterable<HttpKey> keys() {
    return sessions.keys();
  }

  /** Returns the number of sessions. */
  public int size() {
    return sessions.size();
  }
}
