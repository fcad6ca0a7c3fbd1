package io.ssyncd.node.admin;

import io.ssyncd.log.Entry;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.StartupBarrier;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Validates an operator's command, commits it, and waits for its effect on this host.
 *
 * <p>Thread-safe. Results are returned as futures.
 */
public final class OperatorCommands {
  private final NodeConfig config;
  private final StartupBarrier startup;
  private final FarmNameValidator farms;
  private final OperatorCommandExecutor commands;
  private final LocalClearCommandExecutor clears;

  public OperatorCommands(
      NodeConfig config,
      FarmNameValidator farms,
      OperatorCommandExecutor commands,
      LocalClearCommandExecutor clears,
      StartupBarrier startup) {
    this.startup = startup;
    this.config = config;
    this.farms = farms;
    this.commands = commands;
    this.clears = clears;
  }

  /**
   * Validates an operator's command and commits it to the Raft log; see {@code SyncNode.execute}.
   */
  public CompletableFuture<Void> execute(Entry.Operation operation) {
    return farms.requireKnownFarm(operation).thenCompose(checked -> commands.execute(operation));
  }

  /**
   * Deletes records from the replicated state, and returns the number removed from each local
   * table; see {@code SyncNode.clear}.
   */
  public CompletableFuture<SortedMap<Scope, Integer>> clear(Kind kind, @Nullable Scope scope) {
    if (!config.witness() && !startup.isCaughtUp()) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              "This member has not caught up with the cluster since it started. Retry shortly."));
    }
    return execute(new Entry.Operation.Clear(kind, scope))
        .thenCompose(applied -> clears.lastClearCommandResult());
  }
}
