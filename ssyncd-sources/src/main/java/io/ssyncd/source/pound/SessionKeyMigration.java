package io.ssyncd.source.pound;

import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;

/**
 * Moves replicated sessions to the keys that result from the current stable IDs (labels) of the
 * farm's services. This affects sessions that were stored or saved before labels existed, and
 * sessions of renamed services.
 */
final class SessionKeyMigration {
  /** Callback that moves one replicated session from its outdated key to its current key. */
  @FunctionalInterface
  interface SessionMoveCallback {
    /**
     * Replaces session {@code from} with session {@code to}, and returns whether to continue.
     *
     * @param local the session with the indexes that the local Pound uses
     * @param alreadyReplicated whether the replicated state already has an equally recent or newer
     *     session under the new key
     */
    boolean move(HttpSession from, HttpSession local, HttpSession to, boolean alreadyReplicated);
  }

  private SessionKeyMigration() {}

  static void migrate(
      PoundFarm farm, TableView table, List<SessionRecord> records, SessionMoveCallback mover) {
    for (SessionRecord record : records) {
      HttpSession session = (HttpSession) record;
      if (farm.isServiceLabelUpToDate(session.key())) {
        continue;
      }
      HttpSession placed = farm.place(session).session();
      if (placed == null) {
        continue;
      }
      HttpSession to = farm.labelled(placed).orElse(null);
      if (to == null) {
        continue;
      }
      HttpSession known = (HttpSession) table.get(to.key());
      boolean newer = known != null && known.lastAccessMs() >= to.lastAccessMs();
      if (!mover.move(session, placed, to, newer)) {
        return;
      }
    }
  }
}
