package io.ssyncd.node.leader;

import io.ssyncd.node.base.ReplicaFreshness;
import io.ssyncd.table.TableView;
import java.util.function.BooleanSupplier;

/**
 * Determines whether the cluster holds any records. An empty local replica does not prove that the
 * cluster is empty, because a member that has just started has not applied its log yet.
 *
 * @param caughtUp whether this member has applied the committed log once since its start
 */
public record EmptyClusterCheck(
    TableView table, ReplicaFreshness freshness, BooleanSupplier caughtUp) {
  /** Returns whether the local replica has caught up with the cluster since the daemon started. */
  boolean hasLocalReplicaCaughtUp() {
    return caughtUp.getAsBoolean();
  }

  /** Returns whether the cluster is known to hold at least one record. */
  boolean isClusterKnownToHaveRecords() {
    return hasLocalReplicaCaughtUp() && !table.counts().isEmpty();
  }

  /**
   * Returns whether the cluster holds no records. A new member that has never caught up with the
   * log assumes that the cluster is empty.
   */
  boolean isKnownOrAssumedToHaveNoRecords() {
    return (hasLocalReplicaCaughtUp() || freshness.wasNeverUpToDate()) && table.counts().isEmpty();
  }
}
