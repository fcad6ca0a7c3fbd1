package io.ssyncd.source.pair;

import io.ssyncd.node.HostRecords;
import io.ssyncd.node.Intake;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import org.jspecify.annotations.Nullable;

/**
 * Converts the pound.cfg positions in the legacy master's sessions to labels (stable IDs), using
 * this host's pound.cfg. A session keeps its positions if it was stored before all members
 * supported labels, or if the local file has no matching service.
 */
final class KeptSessions {
  private final Intake into;
  private final HostRecords known;

  KeptSessions(Intake into, HostRecords known) {
    this.into = into;
    this.known = known;
  }

  /**
   * Returns the key under which the cluster stores, or would store, a record from the legacy
   * master.
   */
  SessionKey key(SessionKey told) {
    if (!into.readsLabels()) {
      return told;
    }
    SessionKey labelled = known.kept(told).orElse(told);
    boolean old = into.table().get(labelled) == null && into.table().get(told) != null;
    return old ? told : labelled;
  }

  /** Returns a session from the legacy master in the form in which the cluster stores it. */
  HttpSession session(HttpSession told) {
    return !key(told.key()).equals(told.key())
            && known.kept(told).orElse(told) instanceof HttpSession labelled
        ? labelled
        : told;
  }

  /** Returns the replicated record for a key from the legacy master, or null if there is none. */
  @Nullable SessionRecord get(SessionKey told) {
    return into.table().get(key(told));
  }
}
