package io.ssyncd.node.admin;

import io.ssyncd.log.Entry.Operation;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.UnknownFarmException;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Rejects stop and clear commands for unknown farms, so that a mistyped name is not committed
 * silently. Start commands accept any name. Thread-safe.
 */
public final class FarmNameValidator {
  private final boolean witness;
  private final Supplier<List<Feed>> configured;
  private final ReplicatedLog raft;
  private final TableView table;

  /**
   * @param configured supplies the farms and record kinds in the current configuration
   */
  public FarmNameValidator(
      NodeConfig config, Supplier<List<Feed>> configured, ReplicatedLog raft, TableView table) {
    this.witness = config.witness();
    this.configured = configured;
    this.raft = raft;
    this.table = table;
  }

  /**
   * Returns a future that fails with {@link UnknownFarmException} if the operation names an unknown
   * farm. A read barrier first rules out a stale local replica.
   */
  public CompletableFuture<Void> requireKnownFarm(Operation operation) {
    Feed farm = farmNamedInOperation(operation);
    if (farm == null || witness || knownFarms().contains(farm)) {
      return CompletableFuture.completedFuture(null);
    }
    return raft.barrier()
        .thenCompose(
            index -> {
              Collection<Feed> known = knownFarms();
              return known.contains(farm)
                  ? CompletableFuture.completedFuture(null)
                  : CompletableFuture.failedFuture(unknownFarmError(farm, known));
            });
  }

  private static @Nullable Feed farmNamedInOperation(Operation operation) {
    if (operation instanceof Operation.StopFeed stop) {
      return stop.feed().kind().isProxy() ? stop.feed() : null;
    }
    Scope scope = operation instanceof Operation.Clear clear ? clear.scope() : null;
    return scope != null && scope.kind().isProxy() ? Feed.of(scope) : null;
  }

  private SortedSet<Feed> knownFarms() {
    SortedSet<Feed> all = new TreeSet<>(configured.get());
    all.addAll(table.startedFeeds());
    all.addAll(table.stoppedFeeds());
    table.counts().keySet().stream()
        .filter(scope -> scope.kind().isProxy())
        .forEach(scope -> all.add(Feed.of(scope)));
    all.removeIf(feed -> !feed.kind().isProxy());
    return all;
  }

  private static UnknownFarmException unknownFarmError(Feed farm, Collection<Feed> knownFarms) {
    String names = knownFarms.stream().map(Feed::name).collect(Collectors.joining(", "));
    return new UnknownFarmException(
        "Farm "
            + farm.name()
            + " is unknown: it is not configured on this host, its replication was never started,"
            + " and it has no sessions. Known farms: "
            + (names.isEmpty() ? "none" : names));
  }
}
