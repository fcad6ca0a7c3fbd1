package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;

/** Keeps the commands that read the local replica from presenting old records as current. */
final class LocalReplicaRead {
  private LocalReplicaRead() {}

  /**
   * Returns a new result object. If the replica may be behind, its field {@code notice} holds a
   * warning, which ssyncdctl moves to standard error. Call before the replica is read.
   *
   * @throws LogUnavailableException if this member was removed
   */
  static ObjectNode begin(SyncNode node) throws LogUnavailableException {
    ObjectNode result = JsonNodeFactory.instance.objectNode();
    return switch (node.replicaState()) {
      case FOLLOWING -> result;
      case CUT_OFF, RECOVERED ->
          result.put(
              "notice",
              "There is no quorum, so this member's records may be behind the cluster's.");
      case INCOMPLETE ->
          result.put(
              "notice",
              "This member has not caught up with a leader since an upgrade or a power failure."
                  + " Its records may be far behind the cluster's, or missing.");
      case REMOVED ->
          throw new LogUnavailableException(
              "this member is no longer part of the cluster, so its records are out of date; run"
                  + " the command on a current member, or see ssyncdctl status");
    };
  }
}
