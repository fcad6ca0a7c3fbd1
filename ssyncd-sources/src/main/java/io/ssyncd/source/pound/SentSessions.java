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
  private static final int MIN_PRUNED_SIZE = 10_000;

  private final Mirror sessions;
  private final Predicate<HttpSession> expired;
  private final Executor background;

  /** Only the writing thread reads this. It is at its maximum while a pruning is pending. */
  private volatile int pruneAtSize = MIN_PRUNED_SIZE;

  SentSessions(PoundLinkConfig config, Predicate<HttpSession> expired, Executor background) {
    this.sessions = new Mirror(config.farm(), config.maxSessions());
    this.expired = expired;
    this.background = background;
  }

  /** Adds sessions that are about to be sent. For one thread at a time. */
  public void add(List<HttpSession> sent) {
    for (HttpSession session : sent) {
      Mirrored unused = sessions.put(session, 0);
    }
    // While Pound is written, it does not report most of the sessions that it expires.
    if (sessions.size() >= pruneAtSize) {
      pruneAtSize = Integer.MAX_VALUE;
      background.execute(this::prune);
    }
  }

  private void prune() {
    removeIf(expired);
    pruneAtSize = sessions.size() + Math.max(MIN_PRUNED_SIZE, sessions.size() / 2);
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
    for (HttpKey key : sessions.keys()) {
      HttpSession session = sessions.get(key);
      if (session != null && test.test(session)) {
        sessions.removeIfUnchanged(session);
      }
    }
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
