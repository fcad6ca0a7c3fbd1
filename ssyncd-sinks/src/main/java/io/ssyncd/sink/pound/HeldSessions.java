package io.ssyncd.sink.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.Mirror;
import io.ssyncd.source.pound.PoundTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * What a Pound holds: what its last dump had and what it told since, and what was written after
 * that dump, of which it tells nothing. So not every write needs a dump, which costs as much as the
 * table is long. The sink's, but for {@link #gone} and {@link #by}.
 */
final class HeldSessions {
  /** A dump takes a fortieth of the time that Pound needs to be written the same sessions. */
  private static final int HELD_FOR_ONE_WRITTEN = 4;

  /** Of so many a dump costs nothing. */
  private static final int FEW = 1_000;

  private final Mirror mirror;
  private final PoundTime time;
  private final Map<HttpKey, HttpSession> written = new ConcurrentHashMap<>();
  private volatile @Nullable Dump dump;

  HeldSessions(Mirror mirror, PoundTime time) {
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
    // One by one: more may be sent meanwhile.
    written
        .values()
        .removeIf(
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

  /** The session of that key that was sent since the last dump; null if none was. Any thread. */
  @Nullable HttpSession sent(HttpKey key) {
    return written.get(key);
  }

  /** How many there are. */
  int size() {
    Dump last = dump;
    if (last == null) {
      return 0;
    }
    long beside = written.keySet().stream().filter(key -> mirror.get(key, last) == null).count();
    return mirror.size(last) + (int) beside;
  }

  /** These are about to be sent. */
  void sending(List<HttpSession> sessions) {
    sessions.forEach(session -> written.put(session.key(), session));
  }

  /** They were not, or nobody knows. */
  void notSent(List<HttpSession> sessions) {
    sessions.forEach(session -> written.remove(session.key()));
  }

  /** Pound dropped it. From the thread that reads Pound. */
  void gone(HttpKey key) {
    written.remove(key);
  }

  /** Whether so many were written since the dump that the next one costs little beside that. */
  boolean isDumpDue() {
    return (long) written.size() * HELD_FOR_ONE_WRITTEN + FEW >= mirror.size();
  }
}
