package io.ssyncd.sink.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.Mirror;
import io.ssyncd.source.pound.PoundLink;
import io.ssyncd.source.pound.PoundTimestampConverter;
import io.ssyncd.source.pound.SessionsWrittenSinceDump;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The sessions that Pound is believed to hold. The view combines the last session dump, later
 * session events, and the sessions written since the dump, for which Pound sends no events. With
 * this view, most writes need no new dump, whose cost grows with the number of sessions. Only the
 * writing thread uses this class, except for {@link #applyDumpAndFindLostWrites}.
 */
final class PoundSessionCache {
  private final PoundLink link;
  private final Mirror mirror;
  private final PoundTimestampConverter time;
  private final SessionsWrittenSinceDump written;
  private volatile @Nullable Dump dump;

  PoundSessionCache(PoundLink link) {
    this.link = link;
    this.written = link.sessionsSentSinceLastDump();
    this.mirror = link.mirror();
    this.time = link.timestampConverter();
  }

  /**
   * Adopts a new dump as the list of Pound's sessions, and checks that it contains the sessions
   * written since the previous dump. A dump that is not newer than the previous one is ignored.
   *
   * @return the keys of the written sessions that are missing or outdated in the new dump
   */
  synchronized List<HttpKey> applyDumpAndFindLostWrites(Dump latestDump) {
    Dump before = dump;
    if (before != null && latestDump.generation() <= before.generation()) {
      return List.of();
    }
    dump = latestDump;
    List<HttpKey> missing = new ArrayList<>();
    written.removeIf(
        session -> {
          if (!isWriteConfirmedBySessionDump(session, mirror, latestDump)) {
            missing.add(session.key());
          }
          return true;
        });
    return missing;
  }

  /**
   * Returns whether Pound's session dump {@code dumpAfterWrite} contains the session that ssyncd
   * wrote, or a newer version of it.
   *
   * @param sessionsInPound ssyncd's local copy of the sessions that Pound has reported
   */
  static boolean isWriteConfirmedBySessionDump(
      HttpSession written, Mirror sessionsInPound, Dump dumpAfterWrite) {
    HttpSession inPound = sessionsInPound.get(written.key(), dumpAfterWrite);
    return inPound != null && PoundWritePlan.isUpToDate(inPound, written);
  }

  /** Returns the session that Pound holds for the key, or null if it holds none. */
  @Nullable HttpSession get(HttpKey key) {
    Dump last = dump;
    HttpSession reported = last == null ? null : mirror.get(key, last);
    HttpSession sent = written.get(key);
    HttpSession held =
        sent == null || reported != null && reported.lastAccessMs() > sent.lastAccessMs()
            ? reported
            : sent;
    return held == null ? null : time.adjustForClockJump(held);
  }

  /**
   * Returns Pound's last report of a session that {@link #get} lacks, if the last dump may have
   * omitted it. Pound may or may not still hold that session.
   */
  @Nullable HttpSession getIfPossiblyOmitted(HttpKey key) {
    Dump last = dump;
    HttpSession reported =
        last == null || link.maxSessionsOmittedFrom(last) == 0 ? null : mirror.get(key);
    return reported == null ? null : time.adjustForClockJump(reported);
  }

  /** Returns the number of sessions in Pound, or 0 before the first dump. */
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

  /** Records sessions that are about to be sent to Pound. */
  void markSentToPound(List<HttpSession> sessions) {
    written.addAll(sessions);
  }

  /** Forgets sessions whose sending failed or has an unknown outcome. */
  void forgetUnconfirmedSessions(List<HttpSession> sessions) {
    sessions.forEach(session -> written.remove(session.key()));
  }
}
