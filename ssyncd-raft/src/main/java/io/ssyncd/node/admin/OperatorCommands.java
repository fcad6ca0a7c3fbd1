package io.ssyncd.node.admin;

import io.ssyncd.log.Entry.Operation;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.RecordImport;
import io.ssyncd.node.UnknownFarmException;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.StartupBarrier;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.diff.TableDiffs;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.history.Aliases;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.SessionTable;
import java.time.Duration;
import java.util.Collection;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Wires the components that run operators' commands, and validates the commands that go into the
 * Raft log. Thread-safe.
 */
public final class OperatorCommands {
  public final WriteCommandExecutor writes;
  public final LocalClearCommandExecutor clears;
  public final PostPurgeLogCompactor purgeCompactor;
  public final PurgeCoordinator purges;
  public final OverrideCommands overrides;
  public final ReplicatedStateBackupAndRestore snapshots;
  public final TableDiffs diffs;
  public final Histories histories;
  private final MemberContext context;
  private final StartupBarrier startup;
  private final Replication replication;
  private final OperatorCommandExecutor executor;

  /**
   * @param onLastKnownWritten called on any thread after a full restore from the local replica
   */
  public OperatorCommands(
      MemberContext context,
      Cluster cluster,
      Replication replication,
      Runnable onLastKnownWritten) {
    LocalFeedRegistry feeds = replication.feeds;
    SessionTable table = context.table();
    Duration timeout = context.tuning().commandTimeout();
    this.context = context;
    this.startup = cluster.startup;
    this.replication = replication;
    executor = new OperatorCommandExecutor(context.runtime(), cluster.proposer, table, timeout);
    writes =
        new WriteCommandExecutor(
            context,
            cluster,
            replication.clockOffset::leaderClockAheadOfLocalMs,
            feeds,
            replication.promotion::leaderTerm,
            onLastKnownWritten);
    clears = new LocalClearCommandExecutor(context, cluster, feeds, replication.localTimeTable);
    purgeCompactor = new PostPurgeLogCompactor(context.raft());
    purges = new PurgeCoordinator(context, cluster, purgeCompactor, feeds);
    overrides = new OverrideCommands(table, cluster.proposer, feeds);
    snapshots = new ReplicatedStateBackupAndRestore(context, cluster, replication.limits);
    diffs =
        new TableDiffs(
            context.runtime(),
            context.raft(),
            table,
            context.name(),
            mark -> cluster.proposer.propose(mark, timeout));
    histories = new Histories(context.raft(), new LocalProxyKeyAliases(feeds));
  }

  /**
   * Validates an operator's command and commits it to the Raft log; see {@code SyncNode.execute}.
   */
  public CompletableFuture<Void> execute(Operation operation) {
    return requireKnownFarm(operation).thenCompose(checked -> executor.execute(operation));
  }

  /**
   * Deletes records from the replicated state, and returns the number removed from each local
   * table; see {@code SyncNode.clear}.
   */
  public CompletableFuture<SortedMap<Scope, Integer>> clear(Kind kind, @Nullable Scope scope) {
    if (!context.config().witness() && !startup.isCaughtUp()) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              "This member has not caught up with the cluster since it started. Retry shortly."));
    }
    return execute(new Operation.Clear(kind, scope))
        .thenCompose(applied -> clears.lastClearCommandResult());
  }

  /**
   * Returns a future that fails with {@link UnknownFarmException} if the operation names an unknown
   * farm, so that a mistyped name is not committed silently. Start commands accept any name. A read
   * barrier first rules out a stale local replica.
   */
  private CompletableFuture<Void> requireKnownFarm(Operation operation) {
    Feed farm = farmNamedInOperation(operation);
    if (farm == null || context.config().witness() || knownFarms().contains(farm)) {
      return CompletableFuture.completedFuture(null);
    }
    return context
        .raft()
        .barrier()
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
    SortedSet<Feed> all = new TreeSet<>(replication.feeds.configuredFeeds());
    all.addAll(context.table().startedFeeds());
    all.addAll(context.table().stoppedFeeds());
    context.table().counts().keySet().stream()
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

  /**
   * Starts an import; the future fails unless this member is the leader. See {@code
   * SyncNode.beginImport}.
   */
  public CompletableFuture<RecordImport> beginImportIfLeader(String name) {
    CompletableFuture<RecordImport> opened = new CompletableFuture<>();
    context
        .loop()
        .execute(
            () -> {
              LeaderFeeds leading = replication.promotion.leaderFeedsOfCurrentTerm();
              if (leading == null) {
                opened.completeExceptionally(
                    new LogUnavailableException(explainWhyImportIsRefused()));
              } else {
                opened.complete(leading.beginRecordImport(name, context.table()));
              }
            });
    return opened;
  }

  private String explainWhyImportIsRefused() {
    String member = context.name();
    String leader = context.raft().status().leader();
    if (member.equals(leader)) {
      return member + " was just elected and has not caught up yet. Retry shortly.";
    }
    return member
        + " is not the leader. "
        + (leader == null
            ? "The cluster has no leader at the moment."
            : "The leader is " + leader + ".");
  }

  /** Interrupts the running writes and comparisons. */
  public void close() {
    writes.close();
    diffs.close();
  }

  /**
   * Lets the {@code history} command recognise one session under different keys. A key may name its
   * Pound service by position in pound.cfg or by a stable ID. This class converts both forms to the
   * one that this host's proxy uses.
   */
  private record LocalProxyKeyAliases(HostRecords hostRecords) implements Aliases {
    @Override
    public SessionKey key(SessionKey key) {
      return hostRecords.here(key).orElse(key);
    }

    @Override
    public SessionRecord record(SessionRecord record) {
      return hostRecords.here(record).orElse(record);
    }
  }
}
