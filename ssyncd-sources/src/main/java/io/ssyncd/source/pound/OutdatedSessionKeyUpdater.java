package io.ssyncd.source.pound;

import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;

/**
 * Updates outdated keys of replicated sessions. A key contains a service ID (label) that is derived
 * from the service's definition in pound.cfg. The key is outdated if the service was renamed, or if
 * the session was stored before ssyncd used such IDs.
 */
final class OutdatedSessionKeyUpdater {
  /** Callback that moves one replicated session from its outdated key to its current key. */
  @FunctionalInterface
  interface SessionRekeyCallback {
    /**
     * Replaces {@code sessionWithOldKey} with {@code sessionWithNewKey} in the replicated state.
     *
     * @param sessionInLocalPound the same session, with the service and backend indexes of the
     *     local Pound
     * @param alreadyReplicated whether the replicated state already has an equally recent or newer
     *     session under the new key
     * @return false to stop migrating further sessions
     */
    boolean tryMoveSessionToNewKey(
        HttpSession sessionWithOldKey,
        HttpSession sessionInLocalPound,
        HttpSession sessionWithNewKey,
        boolean alreadyReplicated);
  }

  private OutdatedSessionKeyUpdater() {}

  private static boolean needsNewKey(PoundFarm farm, HttpSession session) {
    HttpSession placed =
        farm.isSessionKeyUpToDate(session.key()) ? null : farm.place(session).session();
    return placed != null && farm.labelled(placed).isPresent();
  }

  /** Moves the sessions with outdated keys. Reads no session unless at least one can be moved. */
  static void migrateToCurrentStableServiceIds(
      PoundFarm farm, TableView table, Scope scope, SessionRekeyCallback mover) {
    if (table.countsByTarget(scope).keySet().stream()
        .noneMatch(template -> needsNewKey(farm, (HttpSession) template))) {
      return;
    }
    for (SessionRecord record : table.records(scope)) {
      HttpSession session = (HttpSession) record;
      if (farm.isSessionKeyUpToDate(session.key())) {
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
      if (!mover.tryMoveSessionToNewKey(session, placed, to, newer)) {
        return;
      }
    }
  }
}
