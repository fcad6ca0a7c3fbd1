package io.ssyncd.sink.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.Mirror;
import io.ssyncd.source.pound.PoundTime;
import io.ssyncd.source.pound.SentSessions;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a Pound holds: what its last dump had and what it told since, and what was written after
 * that dump, of which it tells nothing. So not every write needs a dump, which costs as much as the
 * table is long. Only the writing thread uses it, except for {@link #by}.
 */
final class HeldSessions {
  private final Mirror mirror;
  private final PoundTime time;
  private final SentSessions written;
  private volatile @Nullable Dump dump;

  HeldSessions(Mirror mirror, SentSessions written, PoundTime time) {
    this.written = written;
    this.mirror = mirror;
    this.time = time;
  }

  /**
   * Goes by that dump; if it is a newer one it says what became of what was written before.
   *
   * @return the keys of what was written and is not there
   */
  synchronized List<HttpKey> by(Dump last) {
    Dump before = dump;
    if (before != null && last.generation() <= before.generation()) {
      return List.of();
    }
    dump = last;
    List<HttpKey> missing = new ArrayList<>();
    written.removeIf(
        session -> {
          if (!isThere(session, mirror, last)) {
            missing.add(session.key());
          }
          return true;
        });
    return missing;
  }

  /** Whether a dump has a session as it was written, or as its client has it by now. */
  static boolean isThere(HttpSession written, Mirror mirror, Dump after) {
    HttpSession there = mirror.get(written.key(), after);
    return there != null && WritePlan.asNew(there, written);
  }

  /** The session of that key; null if it is not there. */
  @Nullable HttpSession get(HttpKey key) {
    Dump last = dump;
    HttpSession told = last == null ? null : mirror.get(key, last);
    HttpSession sent = written.get(key);
    HttpSession held =
        sent == null || told != null && told.lastAccessMs() > sent.lastAccessMs() ? told : sent;
    return held == null ? null : time.withPoundAge(held);
  }

  /** How many there are. */
  int size() {
    Dump last = dump;
    if (last == null) {
      return 0;
    }
    int size = mirror.size(last);
    for (HttpKey key : written.keys()) {
      size += mirror.get(key, last) == null ? 1 : 0;
    }
    return size;
  }

  /** These are about to be sent. */
  void sending(List<HttpSession> sessions) {
    written.add(sessions);
  }

  /** They were not, or nobody knows. */
  void notSent(List<HttpSession> sessions) {
    sessions.forEach(session -> written.remove(session.key()));
  }
}
