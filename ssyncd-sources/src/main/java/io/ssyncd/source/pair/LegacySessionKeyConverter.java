package io.ssyncd.source.pair;

import io.ssyncd.node.HostRecords;
import io.ssyncd.node.Intake;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import org.jspecify.annotations.Nullable;

/**
 * Converts the keys of sessions that are imported from the legacy master (the C++ ssyncd). The
 * master identifies a service by its position in pound.cfg, whereas the cluster uses stable IDs
 * (labels). The conversion uses this host's pound.cfg.
 *
 * <p>A key keeps its positions if that file has no matching service. It also keeps them if the
 * cluster already stores the session by position.
 */
final class LegacySessionKeyConverter {
  private final Intake intake;
  private final HostRecords localRecords;

  LegacySessionKeyConverter(Intake intake, HostRecords localRecords) {
    this.intake = intake;
    this.localRecords = localRecords;
  }

  /**
   * Returns the key under which the cluster stores, or would store, a record from the legacy
   * master.
   */
  SessionKey toReplicatedKey(SessionKey fromMaster) {
    SessionKey labelled = localRecords.kept(fromMaster).orElse(fromMaster);
    boolean storedByPosition =
        intake.table().get(labelled) == null && intake.table().get(fromMaster) != null;
    return storedByPosition ? fromMaster : labelled;
  }

  HttpSession toReplicatedSession(HttpSession fromMaster) {
    return !toReplicatedKey(fromMaster.key()).equals(fromMaster.key())
            && localRecords.kept(fromMaster).orElse(fromMaster) instanceof HttpSession labelled
        ? labelled
        : fromMaster;
  }

  /** Returns the replicated record for a key from the legacy master, or null if there is none. */
  @Nullable SessionRecord findReplicatedRecord(SessionKey fromMaster) {
    return intake.table().get(toReplicatedKey(fromMaster));
  }
}
