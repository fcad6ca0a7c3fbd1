package io.ssyncd.node.admin;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.entry.Entry.Operation;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.diff.internal.TableDiffs;
import io.ssyncd.node.feed.LeaderIngest;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.ingest.QueuedRecordImport;
import io.ssyncd.node.internal.RecordImport;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.SessionTable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs operators' commands, and validates those that go into the Raft log. Thread-safe. */
public final class OperatorCommandsPart implements OperatorCommands {
  private static final Logger log = LoggerFactory.getLogger(OperatorCommands.class);
  private final WriteCommandExecutor writes;
  private final DeletionKeeper deletions;
  private final LocalEntrySearch localEntries;
  private final PurgeCoordinator purges;
  private final ReplicatedStateBackupAndRestore snapshots;
  private final TableDiffs diffs;
  private final Histories histories;
  private final MemberContext context;
  private final Replication replication;
  private final OperatorCommandExecutor executor;
  private final LocalFeedRegistry feeds;
  private final SessionTable table;
  private final Cluster cluster;

  /**
   * @param onLastKnownWritten called on any thread after a full restore from the local replica
   * @param onDeletionProgress called on any thread when {@link #completeDeletions} has work
   */
  public OperatorCommandsPart(
      MemberContext context,
      WarningRegistry warnings,
      Cluster cluster,
      Replication replication,
      Runnable onLastKnownWritten,
      Runnable onDeletionProgress) {
    feeds = replication.feeds();
    table = context.table();
    Duration timeout = context.tuning().commandTimeout();
    this.context = context;
    this.cluster = cluster;
    this.replication = replication;
    executor =
        new OperatorCommandExecutor(
            context.runtime(), context.time(), cluster.proposer(), table, timeout);
    writes =
        new WriteCommandExecutor(
            context, cluster, feeds, replication::leaderTerm, onLastKnownWritten);
    deletions = new DeletionKeeper(context, cluster, replication, onDeletionProgress);
    localEntries = new LocalEntrySearch(context, feeds);
    purges = new PurgeCoordinator(context, cluster, feeds, localEntries, deletions);
    snapshots = new ReplicatedStateBackupAndRestore(context, cluster, replication.limits());
    diffs =
        new TableDiffs(
            context.runtime(),
            context.raft(),
            table,
            context.name(),
            mark -> cluster.proposer().propose(mark, timeout));
    histories = new Histories(context.raft(), feeds);
    warnings.add(Section.COMMANDS, snapshots::unfinishedRestoreWarning);
    warnings.add(Section.COMMANDS, deletions::failureWarning);
  }

  /** Registers the listener that carries out clears and purges on this host. */
  public void registerDeletions() {
    table.onApplied(deletions);
  }

  /** A request that no service handles gets the response to an unknown comparison request. */
  public void registerComparisons(Map<MemberRequest, ReplicatedLog.Questions> handlers) {
    table.onApplied(diffs.listener());
    handlers.put(MemberRequest.COMPARE_REPLICAS, diffs);
    handlers.put(MemberRequest.LIST_LOCAL_ENTRIES, localEntries);
    handlers.put(
        MemberRequest.CALL_SERVICE,
        (from, request) ->
            cluster.services().findHandler(request[0]).orElse(diffs).answer(from, request));
  }

  /** Call before a feed is read, because its records are withheld until it has seen each purge. */
  public void pollDeletions() {
    deletions.poll();
  }

  /** Confirms, forgets and erases what is due. Call on the node thread. */
  public void completeDeletions() {
    deletions.tick();
  }

  public void tick() {
    diffs.tick();
    localEntries.tick();
  }

  @Override
  public WriteCommandExecutor writer() {
    return writes;
  }

  @Override
  public ReplicatedStateBackupAndRestore backups() {
    return snapshots;
  }

  @Override
  public PurgeCoordinator purges() {
    return purges;
  }

  @Override
  public DeletionKeeper deletions() {
    return deletions;
  }

  @Override
  public TableDiffs diffs() {
    return diffs;
  }

  @Override
  public Histories histories() {
    return histories;
  }

  @Override
  public SortedMap<Scope, Integer> resetOverrides(Predicate<SessionRecord> filter, boolean dryRun)
      throws LogUnavailableException, InterruptedException {
    cluster.proposer().awaitReadBarrier();
    context.time().awaitKnown(context.runtime());
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    List<Mutation> deletes = new ArrayList<>();
    for (Scope scope : table.counts().keySet()) {
      if (scope.kind().isOverride()) {
        for (SessionRecord record : context.time().forOutput(table).records(scope)) {
          if (filter.test(record)) {
            deletes.add(new Mutation.Delete(record.key()));
            counts.merge(scope, 1, Integer::sum);
          }
        }
      }
    }
    if (!dryRun && !deletes.isEmpty()) {
      long unused = purges.commitDeletes(deletes, /* last= */ false);
      log.info("An operator has reset these overrides to the configured values: {}.", counts);
    }
    return counts;
  }

  @Override
  public CompletableFuture<Void> execute(Operation operation) {
    return requireKnownFarm(operation).thenCompose(checked -> executor.execute(operation));
  }

  @Override
  public CompletableFuture<SortedMap<Scope, Integer>> clear(Kind kind, @Nullable Scope scope) {
    if (!context.config().witness() && !cluster.replica().isCaughtUp()) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              "This member has not caught up with the cluster since it started. Retry shortly."));
    }
    return execute(new Operation.Clear(kind, scope))
        .thenCompose(applied -> deletions.lastClearResult(kind, scope));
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
    SortedSet<Feed> all = new TreeSet<>(feeds.configuredFeeds());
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

  @Override
  public CompletableFuture<RecordImport> beginImportIfLeader(String name) {
    CompletableFuture<RecordImport> opened = new CompletableFuture<>();
    context
        .loop()
        .execute(
            () -> {
              LeaderIngest leading = replication.leaderIngest();
              if (leading == null) {
                opened.completeExceptionally(
                    new LogUnavailableException(explainWhyImportIsRefused()));
              } else {
                opened.complete(
                    new QueuedRecordImport(
                        context.runtime(), name, table, context.time(), leading.batcher()));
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
    localEntries.close();
  }
}
