package io.ssyncd.node.lifecycle;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.MaintenanceModeFlag;
import io.ssyncd.node.leader.HandoverPreparation;
import io.ssyncd.node.leader.LeadershipTransferCoordinator;
import io.ssyncd.node.leader.LeadershipTransferDelayer;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out an operator's requests for a planned handover or for maintenance mode.
 *
 * <p>Thread-safe. The resulting leadership transfer runs on the node thread.
 */
public final class HandoverAndMaintenanceCommands {
  /**
   * Uses {@code SyncNode}'s logger, so that operators can configure these log messages under a
   * public class name.
   */
  private static final Logger log = LoggerFactory.getLogger("io.ssyncd.node.SyncNode");

  private final NodeConfig config;
  private final LeadershipTransferDelayer transferDelay;
  private final HandoverPreparation preparation;
  private final LeadershipTransferCoordinator transfers;
  private final MaintenanceModeFlag maintenanceMode;
  private final Runnable onMaintenanceModeSet;

  HandoverAndMaintenanceCommands(
      NodeConfig config,
      LeadershipTransferDelayer transferDelay,
      HandoverPreparation preparation,
      LeadershipTransferCoordinator transfers,
      MaintenanceModeFlag maintenanceMode,
      Runnable onMaintenanceModeSet) {
    this.config = config;
    this.transferDelay = transferDelay;
    this.preparation = preparation;
    this.transfers = transfers;
    this.maintenanceMode = maintenanceMode;
    this.onMaintenanceModeSet = onMaintenanceModeSet;
  }

  /**
   * Transfers leadership to the named member, or to the best successor if the name is null; see
   * {@code SyncNode.transfer}. First waits briefly for any sessions that were created without a
   * quorum to be committed; see {@link LeadershipTransferDelayer} and {@link HandoverPreparation}.
   */
  public CompletableFuture<Void> transferTo(@Nullable String member) {
    CompletableFuture<Void> delay =
        CompletableFuture.allOf(
            transferDelay.whenTransferAllowed(member), preparation.prepareLeader());
    return delay.isDone()
        ? transfers.transferTo(member)
        : delay.thenCompose(elapsed -> transfers.transferTo(member));
  }

  /**
   * Turns maintenance mode on or off; see {@code SyncNode.takeOutOfService}. Blocks while the
   * leader prepares its handover, and while the setting is written to disk.
   */
  public void setMaintenanceMode(boolean enabled) throws IOException {
    if (config.witness()) {
      throw new IllegalArgumentException(
          "A witness serves no clients, so it has no maintenance mode.");
    }
    if (enabled) {
      preparation.prepareIfLeader().join();
    }
    maintenanceMode.setEnabled(enabled);
    log.info("{} is {} maintenance mode.", config.name(), enabled ? "now in" : "not in");
    onMaintenanceModeSet.run();
  }
}
