package io.ssyncd.source.pound;

import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.polled.RecentlyCreated;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the session changes that clients cause in a standby's Pound. Every live event comes
 * from a client, because Pound sends no events for sessions that ssyncd writes. A dumped session
 * comes from a client if it differs both from Pound's last report and from what ssyncd wrote; Pound
 * then dropped its event during a write. Guarded by the lock of {@link PoundSource}.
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
    // Round down, because session timestamps have one-second resolution. Both values are in cluster
    // time.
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
    // Skip throttling for a session that was recently created on this standby. Otherwise the local
    // copy would stay newer than the replicated one.
    if (created.isUnsettled(named.key(), session.lastAccessMs()) || isDue(mirrored)) {
      intake.offer(named);
      mirrored.reported(session);
    }
  }

  /**
   * Handles a deletion in Pound. If the session had not expired, its backend failed or an operator
   * removed it.
   */
  void deleted(HttpSession last) {
    if (!link.farm().expired(last, link.config().clock())) {
      long nowMs = link.config().clock().clusterMillis();
      naming.key(last.key()).ifPresent(key -> created.dropped(key, nowMs));
    } else {
      naming.key(last.key()).ifPresent(created::expired);
    }
  }

  /**
   * Returns whether the session was used since standby mode started. A future timestamp does not
   * count, because it was taken before the clock stepped back.
   */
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
