package io.ssyncd.node.admin;

import io.ssyncd.log.Audience;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.internal.PurgeReport.Zeroed;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.members.FaultReport.Fault;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.ClearOrPurgeWatermark;
import io.ssyncd.table.state.ClearOrPurgeWatermark.ClearOrPurgeTarget;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableCopy;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@code purge} and {@code unban}: commits the deletions, and waits while each member's {@link
 * DeletionKeeper} completes them. Blocks the caller. Thread-safe.
 */
public final class PurgeCoordinator {
  private static final Logger log = LoggerFactory.getLogger(PurgeCoordinator.class);

  /** The command fails if one of its log entries is not committed within this time. */
  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(30);

  /** How long a command waits for the reachable members. They continue afterwards. */
  private static final Duration COMPLETION_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(25);

  private final MemberRuntime runtime;
  private final ClusterTime time;
  private final RollingUpgradeGate gate;
  private final String self;
  private final Audience audience;
  private final ReplicatedLog raft;
  private final SessionTable table;
  private final ClusterMemberView members;
  private final Proposer proposer;
  private final LocalFeedRegistry feeds;
  private final LocalEntrySearch localEntries;
  private final DeletionKeeper deletions;

  PurgeCoordinator(
      MemberContext context,
      Cluster cluster,
      LocalFeedRegistry feeds,
      LocalEntrySearch localEntries,
      DeletionKeeper deletions) {
    this.localEntries = localEntries;
    this.deletions = deletions;
    this.runtime = context.runtime();
    this.time = context.time();
    this.gate = cluster.gate();
    this.feeds = feeds;
    this.self = context.name();
    this.audience = context.config().log().audience();
    this.raft = context.raft();
    this.table = context.table();
    this.members = cluster.members();
    this.proposer = cluster.proposer();
  }

  /**
   * @param candidates keys that are deleted even if no record is found, and are then not counted
   */
  public PurgeReport purge(
      Predicate<SessionRecord> filter, Set<SessionKey> candidates, boolean dryRun)
      throws LogUnavailableException, InterruptedException {
    requireNoRestore();
    Predicate<SessionRecord> selected =
        record -> candidates.contains(record.key()) || filter.test(record);
    proposer.awaitReadBarrier();
    // The proxies come first, so that an entry that is committed meanwhile is found as a record.
    LocalEntrySearch.Result local = localEntries.find(searchableBalancers());
    Set<SessionKey> keys = findKeys(selected);
    local.entries().stream().filter(selected).forEach(entry -> keys.add(entry.key()));
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    keys.forEach(key -> counts.merge(key.scope(), 1, Integer::sum));
    keys.addAll(candidates);
    List<Zeroed> zeroed = findZeroedTables(keys);
    if (dryRun) {
      return new PurgeReport(
          counts,
          zeroed,
          0,
          List.of(),
          List.of(),
          List.of(),
          failuresOfReachable(local.failures()));
    }
    commitTimesWhereNeeded(
        counts.keySet(),
        scope -> Lists.any(zeroed, each -> each.table().equals(scope)) && keepsAnyKey(scope, keys));
    long end = commitDeletes(Lists.map(keys, Mutation.Delete::new), /* last= */ true);
    log.info("The purge is committed. Records removed: {}. Last log entry: {}.", counts, end);
    return await(counts, zeroed, local.failures(), end, /* onDisk= */ true);
  }

  /** Release 1.3.0 cannot list its entries. */
  private List<String> searchableBalancers() {
    return members.listMembers().stream()
        .filter(each -> !each.member().witness())
        .filter(
            each -> {
              MemberStatusMessage status = each.statusMessage();
              return each.name().equals(self)
                  || (each.member().reachable()
                      && status != null
                      && status.protocolLevel() >= ProtocolLevel.EVICTIONS);
            })
        .map(MemberInfo::name)
        .toList();
  }

  /** Ignores a balancer that has become unreachable, because the report names it. */
  private SortedMap<String, String> failuresOfReachable(SortedMap<String, String> searchFailures) {
    SortedMap<String, String> failures = new TreeMap<>(searchFailures);
    failures.keySet().retainAll(searchableBalancers());
    return failures;
  }

  public PurgeReport unban(Collection<SessionKey> keys)
      throws LogUnavailableException, InterruptedException {
    requireNoRestore();
    if (!raft.status().quorum()) {
      // This fails sooner than a commit, and leaves no doubt about the outcome.
      try {
        proposer.awaitReadBarrier();
      } catch (LogUnavailableException e) {
        throw new LogUnavailableException(
            "Nothing was removed, because this member has no quorum. Retry when it has a leader"
                + " again, or on another member.",
            e);
      }
    }
    time.awaitKnown(runtime);
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    keys.stream()
        .filter(key -> table.get(key) != null)
        .forEach(key -> counts.merge(key.scope(), 1, Integer::sum));
    // Only a purge promises to keep the key out of the log.
    commitTimesWhereNeeded(counts.keySet(), scope -> false);
    long end = commitDeletes(Lists.map(keys, Mutation.Delete::new), /* last= */ false);
    log.info("An operator has unbanned a client. Records removed: {}. Log entry: {}.", counts, end);
    return await(counts, findZeroedTables(keys), new TreeMap<>(), end, /* onDisk= */ false);
  }

  /** Waits until the reachable balancers have executed the clears that this member has applied. */
  void awaitClears() throws InterruptedException {
    var unused =
        await(
            new TreeMap<>(),
            List.of(),
            new TreeMap<>(),
            table.lastDeletionIndex(),
            /* onDisk= */ false);
  }

  private void requireNoRestore() throws LogUnavailableException {
    if (table.restoring().isPresent()) {
      throw new LogUnavailableException(
          "Cannot purge while a snapshot restore is unfinished. Complete the restore, or "
              + audience.choose(
                  "run ssyncdctl snapshot abandon.", "call node().abandonRestore()."));
    }
  }

  private Set<SessionKey> findKeys(Predicate<SessionRecord> filter)
      throws LogUnavailableException, InterruptedException {
    Set<SessionKey> found = new LinkedHashSet<>();
    time.awaitKnown(runtime);
    long toWallMs = -time.aheadOfWallMs();
    TableCopy copy = table.copy();
    for (List<SessionRecord> records : copy.records().values()) {
      for (SessionRecord record : records) {
        if (filter.test(record.later(toWallMs))) {
          found.add(record.key());
        }
      }
    }
    // Summed counters are not in the replicated state. Each member resets its own when it applies
    // the deletion. A filter on the age must see a key's latest use on any balancer.
    Map<SessionKey, SessionRecord> counters = new HashMap<>();
    feeds.visitCounters(
        (member, counter) ->
            counters.merge(counter.key(), counter, (a, b) -> a.usedMs() > b.usedMs() ? a : b));
    counters.forEach(
        (key, counter) -> {
          if (filter.test(counter) && table.get(key) == null) {
            found.add(key);
          }
        });
    return found;
  }

  /** Advances the clear or purge time of a farm, table or map, without deleting a record. */
  static void commitTime(MemberRuntime runtime, Proposer proposer, ClearOrPurgeWatermark time)
      throws LogUnavailableException, InterruptedException {
    Entry command =
        new Entry.Command(time.encodeAsNewRequestId(runtime.random()), ClearOrPurgeWatermark.NO_OP);
    var unused = proposer.commit(EntryCodec.encode(command), COMMIT_TIMEOUT);
  }

  /**
   * A copy that stays in a proxy outlives its tombstone, so its table's time must identify it. The
   * time comes first, because a repeated command would no longer find the records.
   *
   * @param keepsKeys selects the tables in which a deleted key stays, although its data is erased
   */
  private void commitTimesWhereNeeded(Set<Scope> scopes, Predicate<Scope> keepsKeys)
      throws LogUnavailableException, InterruptedException {
    for (Scope scope : scopes) {
      if (!hasTombstones() || !feeds.erasesPurgedRecords(Feed.of(scope)) || keepsKeys.test(scope)) {
        ClearOrPurgeTarget target = ClearOrPurgeTarget.of(scope.kind(), scope);
        commitTime(runtime, proposer, new ClearOrPurgeWatermark(target, time.millis()));
      }
    }
  }

  private boolean keepsAnyKey(Scope scope, Set<SessionKey> keys) {
    return keys.stream()
        .filter(key -> key.scope().equals(scope))
        .map(table::get)
        .anyMatch(record -> record != null && feeds.keepsZeroedEntry(record));
  }

  private List<Zeroed> findZeroedTables(Collection<SessionKey> keys) {
    SortedMap<Scope, Boolean> hasUndeletableKey = new TreeMap<>();
    for (SessionKey key : keys) {
      hasUndeletableKey.merge(key.scope(), feeds.keepsKeyAfterDeletion(key), Boolean::logicalOr);
    }
    return hasUndeletableKey.entrySet().stream()
        .map(
            each ->
                new Zeroed(each.getKey(), each.getValue(), balancersThatKeepKeys(each.getKey())))
        .filter(each -> each.undeletableKey() || !each.withoutAdminSocket().isEmpty())
        .toList();
  }

  private List<String> balancersThatKeepKeys(Scope scope) {
    Predicate<Fault> preventsDeletion =
        fault -> feeds.keepsAllKeysDuring(scope.kind(), fault.code());
    return members.listMembers().stream()
        .filter(
            member -> {
              MemberStatusMessage status = member.statusMessage();
              return status != null && Lists.any(status.faults().listed(), preventsDeletion);
            })
        .map(MemberInfo::name)
        .toList();
  }

  private boolean hasTombstones() {
    return gate.clusterLevel() >= ProtocolLevel.TOMBSTONES;
  }

  /**
   * Commits deletions in as few entries as possible, and returns the index of the last one.
   *
   * @param last see {@link Entry.Purge#last}
   */
  long commitDeletes(List<Mutation> deletes, boolean last)
      throws LogUnavailableException, InterruptedException {
    int next = 0;
    while (true) {
      BatchBuilder step = new BatchBuilder();
      step.setTime(hasTombstones() ? time.millis() : 0);
      while (next < deletes.size() && step.add(deletes.get(next))) {
        next++;
      }
      boolean complete = next == deletes.size();
      long index = proposer.commit(step.encodePurge(last && complete), COMMIT_TIMEOUT).index();
      if (complete) {
        return index;
      }
    }
  }

  /** How far one member is with a command. */
  private record Progress(
      String name, boolean reachable, boolean confirmed, boolean erased, boolean upgraded) {}

  private Progress progressOf(MemberInfo info, long index) {
    MemberStatusMessage status = info.statusMessage();
    boolean witness = info.member().witness();
    if (info.name().equals(self)) {
      boolean confirmed = witness || deletions.confirmedIndex() >= index;
      return new Progress(self, true, confirmed, deletions.erasedFromDiskIndex() >= index, true);
    }
    if (status == null) {
      return new Progress(info.name(), info.member().reachable(), witness, false, true);
    }
    boolean upgraded = status.protocolLevel() >= ProtocolLevel.TOMBSTONES;
    return new Progress(
        info.name(),
        info.member().reachable(),
        witness || (upgraded ? status.confirmedIndex() : status.appliedIndex()) >= index,
        status.purgedIndex() >= index,
        upgraded);
  }

  /** Waits until the reachable members have done all that they can do. */
  private PurgeReport await(
      SortedMap<Scope, Integer> counts,
      List<Zeroed> zeroed,
      SortedMap<String, String> searchFailures,
      long index,
      boolean onDisk)
      throws InterruptedException {
    long until = runtime.nanoTime() + COMPLETION_TIMEOUT.toNanos();
    while (true) {
      List<Progress> all =
          members.listMembers().stream()
              .filter(each -> onDisk || !each.member().witness())
              .map(each -> progressOf(each, index))
              .toList();
      // No disk is erased before every balancer has confirmed the keys.
      boolean mayErase =
          onDisk
              && (!hasTombstones()
                  || table.forgottenIndex() >= index
                  || all.stream().allMatch(each -> each.reachable || each.confirmed));
      if (!Lists.any(all, each -> each.reachable && !(each.confirmed && (each.erased || !mayErase)))
          || runtime.nanoTime() - until >= 0) {
        // Release 1.3.0 reports its snapshot, but keeps the segment that it is writing.
        Predicate<Progress> done = each -> onDisk ? each.erased && each.upgraded : each.confirmed;
        return new PurgeReport(
            counts,
            zeroed,
            index,
            namesOf(all, done),
            namesOf(all, done.negate().and(Progress::reachable)),
            namesOf(all, done.or(Progress::reachable).negate()),
            failuresOfReachable(searchFailures));
      }
      runtime.sleep(POLL_INTERVAL);
    }
  }

  private static List<String> namesOf(List<Progress> all, Predicate<Progress> filter) {
    return all.stream().filter(filter).map(Progress::name).toList();
  }
}
