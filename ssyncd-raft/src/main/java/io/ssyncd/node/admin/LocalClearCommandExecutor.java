package io.ssyncd.node.admin;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.LocalReplica;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes records from this host's kernel tables and HAProxy when an operator's {@code clear} or
 * {@code purge} command is applied from the Raft log. Otherwise this host could replicate the
 * deleted records again as the leader. The deletion runs after any queued writes.
 *
 * <p>Commands that are replayed from the log at startup are ignored, because they would delete
 * newer records. Standby sync removes the leftovers of such commands instead. The {@link
 * LocalReplica} determines where the replay ends.
 *
 * <p>Thread-safe.
 */
final class LocalClearCommandExecutor implements TableListener {

  private static final Logger log = LoggerFactory.getLogger(LocalClearCommandExecutor.class);

  private final LocalReplica replica;
  private final LocalFeedRegistry feeds;
  private final NodeLoop loop;
  private final TableView table;

  private volatile CompletableFuture<SortedMap<Scope, Integer>> latestResult =
      CompletableFuture.completedFuture(new TreeMap<>());

  /**
   * For each farm or record kind, the warning about the last failed deletion of its local records.
   * The warnings are kept separately, so that a successful deletion for one does not hide a failure
   * for another.
   */
  private final Map<Feed, Warning> failures = new ConcurrentHashMap<>();

  /** For each feed, the warning about the last failed call of {@link Endpoint#forgetDeleted}. */
  private final Map<Feed, Warning> diskFailures = new ConcurrentHashMap<>();

  LocalClearCommandExecutor(
      MemberContext context, Cluster cluster, LocalFeedRegistry feeds, TableView table) {
    this.replica = cluster.replica();
    this.table = table;
    this.feeds = feeds;
    this.loop = context.loop();
  }

  /** Returns the number of records that the latest clear command removed from each local table. */
  public CompletableFuture<SortedMap<Scope, Integer>> lastClearCommandResult() {
    return latestResult.copy();
  }

  /** Returns a warning if records could not be removed from this host, or null. */
  public @Nullable Warning clearFailureWarning() {
    if (failures.isEmpty() && diskFailures.isEmpty()) {
      return null;
    }
    return Stream.concat(failures.entrySet().stream(), diskFailures.entrySet().stream())
        .filter(
            failed -> feeds.allFeeds().stream().anyMatch(its -> its.feed().equals(failed.getKey())))
        .map(Map.Entry::getValue)
        .findFirst()
        .orElse(null);
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (replica.mayBeReplayed(index) || outcome != Outcome.APPLIED) {
      return;
    }
    if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear) {
      latestResult = deleteClearedRecordsFromThisHost(clear);
    } else if (entry instanceof Entry.Purge purge && !purge.deletes().isEmpty()) {
      deletePurgedRecordsFromThisHost(purge);
    }
    if (entry instanceof Entry.Purge purge && purge.last()) {
      forgetDeletedRecords();
    }
  }

  @Override
  public void restored(long index) {
    if (replica.isCaughtUp()) {
      forgetDeletedRecords();
    }
  }

  /**
   * Catches up on purges. Runs on the node thread, because that thread opens the endpoints at
   * startup.
   */
  public void forgetDeletedRecords() {
    loop.execute(
        () ->
            feeds.listOpenFeedsOfKinds(List.of(Kind.values())).forEach(this::forgetDeletedRecords));
  }

  /** Catches up on the purges that were applied while the feed was stopped. */
  public void onOpened(LocalFeed local) {
    if (replica.isCaughtUp() && local.isOpen()) {
      forgetDeletedRecords(local);
    }
  }

  private void forgetDeletedRecords(LocalFeed local) {
    var unused =
        local
            .writer()
            .submit(
                endpoint -> {
                  endpoint.forgetDeleted(table);
                  return true;
                })
            .whenComplete((done, error) -> updateWarning(diskFailures, local, error));
  }

  private void deletePurgedRecordsFromThisHost(Entry.Purge purge) {
    Map<Kind, List<SessionKey>> keys =
        purge.deletes().stream()
            .map(delete -> ((Mutation.Delete) delete).key())
            .collect(Collectors.groupingBy(key -> key.scope().kind()));
    for (LocalFeed local : feeds.listOpenFeedsOfKinds(keys.keySet())) {
      List<SessionKey> its = keys.getOrDefault(local.feed().kind(), List.of());
      var unused =
          local
              .writer()
              .submit(endpoint -> endpoint.forget(its))
              .whenComplete((gone, error) -> updateWarning(failures, local, error));
    }
  }

  private CompletableFuture<SortedMap<Scope, Integer>> deleteClearedRecordsFromThisHost(
      Entry.Operation.Clear clear) {
    Scope scope = clear.scope();
    Set<Scope> scopes = scope == null ? Set.of() : Set.of(scope);
    List<CompletableFuture<SortedMap<Scope, Integer>>> parts = new ArrayList<>();
    for (LocalFeed local : feeds.listOpenFeedsOfKinds(Set.of(clear.kind()))) {
      if (scope == null || local.feed().covers(scope)) {
        parts.add(
            local
                .writer()
                .submit(endpoint -> endpoint.clear(scopes))
                .whenComplete((lost, error) -> updateWarning(failures, local, error)));
      }
    }
    return CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new))
        .thenApply(
            all -> {
              SortedMap<Scope, Integer> lost = new TreeMap<>();
              parts.forEach(part -> lost.putAll(part.getNow(Collections.emptySortedMap())));
              return lost;
            });
  }

  private static void updateWarning(
      Map<Feed, Warning> failures, LocalFeed localFeed, @Nullable Throwable error) {
    if (error == null) {
      failures.remove(localFeed.feed());
      return;
    }
    Throwable cause = FailureCause.unwrap(error);
    String text =
        localFeed.feed()
            + ": Cleared or purged records could not be removed from this host ("
            + FailureCause.messageOf(cause)
            + "). Repeat the command.";
    failures.put(localFeed.feed(), RecordWarning.CLEAR_FAILED.createWarning(text));
    if (!(cause instanceof IOException)) {
      log.error(text, cause);
    }
  }
}
