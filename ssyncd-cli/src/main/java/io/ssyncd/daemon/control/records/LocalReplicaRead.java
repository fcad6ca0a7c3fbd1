package io.ssyncd.daemon.control.records;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import java.util.Optional;

/** Keeps the commands that read the local replica from presenting old records as current. */
final class LocalReplicaRead {
  private LocalReplicaRead() {}

  /**
   * Returns a warning if the replica may be behind. Call before the replica is read.
   *
   * @throws LogUnavailableException if this member was removed
   */
  static Optional<String> begin(SyncNode node) throws LogUnavailableException {
    return switch (node.replicaState()) {
      case FOLLOWING -> Optional.empty();
      case CUT_OFF, RECOVERED ->
          Optional.of("There is no quorum, so this member's records may be behind the cluster's.");
      case INCOMPLETE ->
          Optional.of(
              "This member has not caught up with a leader since an upgrade or a power failure."
                  + " Its records may be far behind the cluster's, or missing.");
      case REMOVED ->
          throw new LogUnavailableException(
              "this member is no longer part of the cluster, so its records are out of date; run"
                  + " the command on a current member, or see ssyncdctl status");
    };
  }
}
