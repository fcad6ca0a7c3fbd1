package io.ssyncd.source.pound;

import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.polled.RecentlyCreated;
import org.jspecify.annotations.Nullable;

/**
 * Reports what clients do in a Pound whose source is not ingesting. Every live event comes from a
 * client, because Pound does not announce the sessions that it is sent. A session in a dump comes
 * from a client if it differs both from what Pound last reported and from what it was sent: Pound
 * dropped its event during a write. Guarded by the source's lock.
 */
final class StandbyReports {
  private final PoundLink link;
  private final StandbyIntake intake;
  private final long sinceMs;
  private final RecentlyCreated created;
  private Naming naming;

  StandbyReports(
      PoundLink link, StandbyIntake intake, long sinceMs, Naming naming, RecentlyCreated created) {
    this.link = link;
    this.intake = intake;
    // Both are in cluster time, but sessions carry whole seconds.
    this.sinceMs = sinceMs / 1000 * 1000;
    this.naming = naming;
    this.created = created;
  }

  StandbyIntake intake() {
    return intake;
  }

  void naming(Naming now) {
    naming = now;
  }

  void told(Mirrored mirrored, boolean dumping) {
    HttpSession session = mirrored.session();
    if (dumping && (isSame(session, mirrored.previous()) || !isOfThisRun(session))) {
      return;
    }
    HttpSession sent = link.sent().get(session.key());
    HttpSession named = naming.session(session).orElse(null);
    if (named == null || (dumping && isSame(session, sent))) {
      return;
    }
    if (mirrored.previous() == null && sent == null) {
      created.created(named.key(), session.lastAccessMs());
    }
    // Each use of an unsettled session is reported, or this Pound's copy would stay the newest.
    if (created.isUnsettled(named.key(), session.lastAccessMs()) || isDue(mirrored)) {
      intake.offer(named);
      mirrored.reported(session);
    }
  }

  /** An early deletion means that the backend died, or that an operator removed the session. */
  void deleted(HttpSession last) {
    if (!link.farm().expired(last, link.config().clock())) {
      long nowMs = link.config().clock().clusterMillis();
      naming.key(last.key()).ifPresent(key -> created.dropped(key, nowMs));
    } else {
      naming.key(last.key()).ifPresent(created::expired);
    }
  }

  /** A timestamp in the future was taken before the clock stepped back. */
  private boolean isOfThisRun(HttpSession session) {
    return session.lastAccessMs() >= sinceMs && link.time().notInFuture(session).equals(session);
  }

  private boolean isDue(Mirrored mirrored) {
    HttpSession now = mirrored.session();
    HttpSession before = mirrored.reported();
    long interval = link.config().thinning().intervalMs(link.farm().ttlMs(now.key()));
    return before == null
        || before.backend() != now.backend()
        || Math.abs(now.lastAccessMs() - before.lastAccessMs()) >= interval;
  }

  private static boolean isSame(HttpSession session, @Nullable HttpSession other) {
    return other != null
        && other.backend() == session.backend()
        && other.lastAccessMs() / 1000 >= session.lastAccessMs() / 1000;
  }
}
