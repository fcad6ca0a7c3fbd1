package io.ssyncd.haproxy;

import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.link.MemberState;
import io.ssyncd.haproxy.link.PeerWriter;
import io.ssyncd.haproxy.monitor.BalancerMonitor;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.peer.NonBlockingSink;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes replicated entries to HAProxy. A full write compares all entries and reads them back. An
 * incremental write sends only the changed ones, and the link's next periodic read verifies them.
 */
final class HaproxySink implements NonBlockingSink, HaproxyLink.Listener {
  /** Up to this size a full read takes about 50 ms, so promotions and purges include one. */
  private static final int MAX_ENTRIES_FOR_QUICK_READ = 20_000;

  /** A write that a reload interrupts starts again with the new process. */
  private static final int MAX_ATTEMPTS = 5;

  /** Limits the work on the thread that applies log entries to about a millisecond. */
  private static final int MAX_KEYS_WITHOUT_BLOCKING = 256;

  /** Such a write ends within milliseconds, so only bans and deletions need to overtake it. */
  private static final int MAX_KEYS_OF_SHORT_WRITE = 4096;

  /** Stays below the time that the node allows for the preparation of a handover. */
  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(2);

  private static final Logger log = LoggerFactory.getLogger(HaproxySink.class);

  private final HaproxyConfig config;
  private final HaproxyLink link;
  private final BalancerMonitor monitor;
  private final ChangedKeys changed = new ChangedKeys();
  private final FullTables fullTables;
  private volatile @Nullable AtomicLong remaining;
  private volatile Runnable writeRequestHandler = () -> {};

  /** Whether the running write is a standby sync of a few changed keys. */
  private volatile boolean writingFewKeys;

  /** The log index up to which {@link #changed} has been called. */
  private volatile long notifiedIndex;

  HaproxySink(
      MemberRuntime runtime, HaproxyConfig config, HaproxyLink link, BalancerMonitor monitor) {
    this.fullTables = new FullTables(runtime);
    this.config = config;
    this.monitor = monitor;
    this.link = link;
  }

  @Override
  public Feed feed() {
    return HaproxyLink.FEED;
  }

  @Override
  public void changed(List<Mutation> mutations) {
    MemberState member = link.member;
    // An active-standby leader runs no standby sync, and a running write may take seconds.
    boolean leads = !config.activeActive() && member.proposer.isLeader();
    if (!leads
        || !member.isLeading()
        || mutations.isEmpty()
        || !mutations.stream().allMatch(ChangedKeys::namesOneKey)) {
      changed.onApplied(mutations);
    }
    if (leads || (link.isWriting() && member.writesAtOnce())) {
      // The next write of changed keys follows this one at once, and would repeat the work.
      member.writeAtOnce(
          writingFewKeys && !leads
              ? mutations.stream()
                  .filter(each -> !(each instanceof Mutation.Put) || isBan(each))
                  .toList()
              : mutations,
          this::isBan);
    }
    TableView state = member.replica();
    notifiedIndex = state == null || !member.proposer.isCaughtUp() ? 0 : state.appliedIndex();
    if (mutations.size() <= MAX_KEYS_WITHOUT_BLOCKING && mutations.stream().anyMatch(this::isBan)) {
      link.requestMark();
    }
  }

  private boolean isBan(Mutation mutation) {
    LocalTables tables = link.tables();
    TableLayout layout = tables == null ? null : tables.layout(mutation.scope());
    if (layout == null
        || !(mutation instanceof Mutation.Put put)
        || (layout.storesServer && layout.valueCount <= 1)) {
      return false;
    }
    StickEntry entry = StickEntryCodec.decode(put.session(), layout);
    return entry != null
        && (layout.valueCount == 0
            || entry.differsInABan(StickEntry.blank(entry.key(), entry.layout(), 0)));
  }

  @Override
  public long writtenIndex(LocalTables tables) {
    long index = notifiedIndex;
    return changed.hasAtMost(0) && !tables.needsFullWrite() && !hasLostEntries(tables) ? index : -1;
  }

  @Override
  public void setWriteRequestHandler(Runnable handler) {
    writeRequestHandler = handler;
  }

  @Override
  public void onIdle(LocalTables tables) {
    TableView state = link.member.replica();
    if (state != null && fullTables.forgetThoseThatFit(tables, state)) {
      tables.requestFullWrite();
    }
    if (needsFullWrite(tables)
        || (link.member.isLeading() && !config.activeActive() && !changed.hasAtMost(0))) {
      writeRequestHandler.run();
    }
  }

  @Override
  public boolean hasDownServer(StickEntry entry) {
    return monitor.hasDownServer(entry);
  }

  @Override
  public int serverId(StickEntry entry) {
    return monitor.serverId(entry.key().scope(), entry.server());
  }

  @Override
  public Bytes serverName(Scope table, int serverId) {
    return monitor.serverName(table, serverId);
  }

  /** A serving member does not retry a full table, because that would evict its active clients. */
  private boolean needsFullWrite(LocalTables tables) {
    return tables.needsFullWrite()
        || hasLostEntries(tables)
        || (!link.member.isLeading() && !config.activeActive() && fullTables.isRetryDue());
  }

  /** Ignores full tables, which lose entries continuously and are retried once a minute. */
  boolean hasLostEntries(LocalTables tables) {
    Set<Scope> lost = tables.tablesWithLostEntries();
    return !lost.isEmpty() && !lost.stream().allMatch(fullTables::contains);
  }

  @Override
  public List<ScopeReport> write(WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    for (int attempt = 1; ; attempt++) {
      try {
        List<ScopeReport> reports = writeToCurrentProcess(order);
        LocalTables tables = link.tables();
        return tables != null
                && !order.dryRun()
                && monitor.identifyNewServers(tables, order.table())
            ? writeToCurrentProcess(order)
            : reports;
      } catch (PeerWriter.ConnectionClosedException e) {
        if (attempt == MAX_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  @Override
  public Optional<List<ScopeReport>> tryWrite(WriteOrder order) {
    try (PeerWriter haproxy = link.tryOpenWriter()) {
      if (haproxy != null
          && changed.hasAtMost(MAX_KEYS_WITHOUT_BLOCKING)
          && !needsFullWrite(haproxy.tables())) {
        return Optional.of(writePendingChanges(haproxy, order, /* byOperator= */ false));
      }
    } catch (IOException | FencedException e) {
      log.debug("The changes are left to a queued write: {}", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }

  private List<ScopeReport> writeToCurrentProcess(WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    try (PeerWriter haproxy = link.openWriter()) {
      LocalTables tables = haproxy.tables();
      if (order.promotion()) {
        link.member.proposer.onPromoted();
      }
      inspectIfNewProcess(haproxy, order.table());
      if (!order.isStandbySync() || needsFullWrite(tables)) {
        haproxy.awaitEndOfRead();
      }
      boolean byOperator = !order.isStandbySync() && !order.promotion();
      if (order.dryRun()) {
        haproxy.refresh();
      } else if (byOperator || (order.promotion() && tables.size() <= MAX_ENTRIES_FOR_QUICK_READ)) {
        haproxy.readAll();
      }
      // Without a quorum, the node writes in the same way, which must not undo "clear table".
      if (byOperator && !order.dryRun() && !order.table().isLastKnown()) {
        link.member.forgetLosses(key -> order.wants(key.scope()));
      }
      if (order.dryRun() || (byOperator && !order.scopes().isEmpty())) {
        return writeTables(createContext(haproxy, order), Set.of(), /* full= */ true);
      }
      return writePendingChanges(haproxy, order, byOperator);
    } finally {
      remaining = null;
    }
  }

  /**
   * Writes the changed keys, or all entries if that is needed. A failure keeps the keys pending.
   */
  private List<ScopeReport> writePendingChanges(
      PeerWriter haproxy, WriteOrder order, boolean byOperator)
      throws IOException, InterruptedException, FencedException {
    LocalTables tables = haproxy.tables();
    ProxyStart start = link.member.start.current();
    Set<OpaqueKey> keys = changed.drain();
    boolean full =
        keys == null
            || byOperator
            || needsFullWrite(tables)
            || (order.promotion() && !tables.tablesWithLostEntries().isEmpty());
    try {
      writingFewKeys =
          keys != null && !full && order.isStandbySync() && keys.size() <= MAX_KEYS_OF_SHORT_WRITE;
      Set<Scope> scopes = new HashSet<>();
      if (keys == null || full) {
        haproxy.awaitEndOfRead();
        tables.onFullWriteStarted();
        haproxy.resetClearedCounters(order.table());
        monitor.forgetEntriesWithoutId();
      } else if (!order.scopes().isEmpty()) {
        // The keys may be newer than the order. The node keeps the other tables' last reports.
        scopes.addAll(order.scopes());
        keys.forEach(key -> scopes.add(key.scope()));
      }
      List<ScopeReport> reports =
          writeTables(
              createContext(haproxy, order.withScopes(scopes)),
              keys == null ? Set.of() : keys,
              full);
      if (full) {
        tables.onFullWriteCompleted();
      }
      if (order.table().isLastKnown() && !link.member.proposer.isCaughtUp()) {
        // The entries without a base were left alone.
        changed.restore(null);
      }
      start.onRestored(order.table(), feed()::covers);
      return reports;
    } catch (IOException | InterruptedException | FencedException | RuntimeException e) {
      changed.restore(keys);
      throw e;
    } finally {
      writingFewKeys = false;
    }
  }

  /**
   * Learns a new process's server IDs and table sizes, and what was cleared before the connection.
   */
  private void inspectIfNewProcess(PeerWriter haproxy, TableView state)
      throws IOException, InterruptedException {
    LocalTables tables = haproxy.tables();
    if (!tables.isWritten()) {
      haproxy.awaitBases();
      haproxy.findEarlierLosses(
          haproxy.runUnlocked(() -> monitor.inspectNewProcess(tables, state)));
    }
  }

  /** See {@link io.ssyncd.node.peer.ClusterAwareEndpoint#queuePendingChanges}. */
  boolean queuePendingChanges() throws IOException, InterruptedException {
    TableView state = link.member.isLeading() ? link.member.replica() : null;
    LocalTables tables = link.tables();
    if (state == null) {
      return true;
    }
    if (link.isReloading() || (tables != null && tables.isWritten())) {
      try (PeerWriter haproxy = link.openWriter()) {
        inspectIfNewProcess(haproxy, state);
        haproxy.refresh();
      }
    }
    boolean complete = link.pollLosses();
    return link.member.proposer.awaitCommits(COMMIT_TIMEOUT) && complete;
  }

  private StickTableWrite.Context createContext(PeerWriter haproxy, WriteOrder order) {
    return new StickTableWrite.Context(config, haproxy, monitor, order, new AtomicLong());
  }

  @Override
  public void writeForwardedRecords(WriteOrder order, List<SessionRecord> records)
      throws IOException, InterruptedException, FencedException {
    try (PeerWriter haproxy = link.openWriter()) {
      inspectIfNewProcess(haproxy, order.table());
      haproxy.awaitEndOfRead();
      writeTables(
          createContext(haproxy, order),
          records.stream().map(record -> (OpaqueKey) record.key()).toList(),
          /* full= */ false);
    } finally {
      remaining = null;
    }
  }

  private List<ScopeReport> writeTables(
      StickTableWrite.Context context, Collection<OpaqueKey> changedKeys, boolean full)
      throws IOException, InterruptedException, FencedException {
    WriteOrder order = context.order();
    LocalTables tables = context.haproxy().tables();
    context.remaining().set(full ? order.table().count(Kind.HAPROXY) : changedKeys.size());
    if (context.haproxy().mayBlock()) {
      remaining = context.remaining();
    }
    Map<Scope, List<OpaqueKey>> keysByTable = new HashMap<>();
    for (OpaqueKey key : changedKeys) {
      keysByTable.computeIfAbsent(key.scope(), absent -> new ArrayList<>()).add(key);
    }
    SortedMap<Scope, Integer> counts = new TreeMap<>(order.table().counts());
    for (Scope scope : tables.scopes()) {
      counts.putIfAbsent(scope, 0);
    }

    List<ScopeReport> reports = new ArrayList<>();
    List<StickTableWrite> writes = new ArrayList<>();
    for (Map.Entry<Scope, Integer> table : counts.entrySet()) {
      Scope scope = table.getKey();
      if (!feed().covers(scope) || !order.wants(scope)) {
        continue;
      }
      TableLayout layout = tables.layout(scope);
      if (layout == null) {
        ScopeReport.Tally tally = new ScopeReport.Tally(scope);
        if (monitor.isRequired(scope)) {
          tally.refused(Reason.TABLE_MISSING, table.getValue(), scope.name());
        }
        reports.add(tally.report());
        continue;
      }
      StickTableWrite write = new StickTableWrite(context, scope, layout);
      writes.add(write);
      if (full) {
        write.writeAll(keysByTable.getOrDefault(scope, List.of()));
      } else {
        write.writeChanged(keysByTable.getOrDefault(scope, List.of()), table.getValue());
      }
    }
    context.haproxy().flush();
    context.remaining().set(0);
    if (full && !order.dryRun() && order.scopes().isEmpty() && !tables.isWritten()) {
      // Clients need not wait for the read-back. After a failure, the readiness check retries.
      context.haproxy().runUnlocked(() -> monitor.admin.releaseHold(tables));
    }
    if (full) {
      readBack(context.haproxy(), writes);
    }
    for (StickTableWrite write : writes) {
      reports.add(write.report());
    }
    if (full && !order.dryRun()) {
      fullTables.update(reports, tables, order.table());
    }
    return reports;
  }

  private static void readBack(PeerWriter haproxy, List<StickTableWrite> writes)
      throws IOException, InterruptedException, FencedException {
    if (writes.stream().anyMatch(StickTableWrite::needsReadBack)) {
      haproxy.readAll();
      List<StickTableWrite> rewritten = new ArrayList<>();
      for (StickTableWrite write : writes) {
        write.verify();
        if (write.rewriteNewestIfDisplaced()) {
          rewritten.add(write);
        }
      }
      if (!rewritten.isEmpty()) {
        haproxy.flush();
        haproxy.readAll();
      }
      for (StickTableWrite write : rewritten) {
        write.verify();
      }
    }
  }

  /** Erases all entries of the given tables, or of all tables if the set is empty. */
  SortedMap<Scope, Integer> clear(Set<Scope> scopes) throws IOException, InterruptedException {
    SortedMap<Scope, Integer> erased = new TreeMap<>();
    Predicate<Scope> selected = scope -> scopes.isEmpty() || scopes.contains(scope);
    link.member.discard(key -> selected.test(key.scope()));
    resetCounters(link.counters().keys(selected))
        .forEach(key -> erased.merge(key.scope(), 1, Integer::sum));
    return runIfConnected(
            haproxy -> {
              haproxy.refreshIncludingExpired();
              for (Scope scope : haproxy.tables().scopes()) {
                if (selected.test(scope)) {
                  erased.put(scope, erase(haproxy, haproxy.keys(scope)));
                  fullTables.forget(scope);
                }
              }
              return erased;
            })
        .orElse(erased);
  }

  int forget(Collection<SessionKey> keys) throws IOException, InterruptedException {
    link.member.discard(new HashSet<>(keys)::contains);
    Warning problem = link.problem();
    if (problem != null && link.tables() == null && !link.hasExited()) {
      throw new IOException("HAProxy may be running, but is not reachable: " + problem.code());
    }
    int counters =
        resetCounters(
                keys.stream()
                    .map(OpaqueKey.class::cast)
                    .filter(key -> config.isSummed(key.scopeName()))
                    .toList())
            .size();
    WriterTask<Integer> erasure =
        haproxy -> {
          haproxy.awaitEndOfRead();
          return erase(haproxy, keys.stream().map(OpaqueKey.class::cast).iterator());
        };
    return counters + runIfConnected(erasure).orElse(0);
  }

  /** See {@link io.ssyncd.node.peer.ClusterAwareEndpoint#findLocalEntries}. */
  List<SessionRecord> findEntries(Predicate<SessionKey> filter)
      throws IOException, InterruptedException {
    WriterTask<List<SessionRecord>> search =
        haproxy -> {
          List<SessionRecord> found = new ArrayList<>();
          for (Scope table : haproxy.tables().scopes()) {
            findEntries(haproxy, table, filter, found);
          }
          return found;
        };
    return runIfConnected(search).orElse(List.of());
  }

  private void findEntries(
      PeerWriter haproxy, Scope table, Predicate<SessionKey> filter, List<SessionRecord> found)
      throws IOException, InterruptedException {
    long nowMs = config.nowMs();
    TableView state = link.member.replica();
    // A read cannot date an entry without "expire". It counts as new unless it may be evicted.
    long undatedMs = state == null ? nowMs : state.evictedUpToMs(table).orElse(nowMs);
    int steps = 0;
    for (Iterator<OpaqueKey> keys = haproxy.keys(table); keys.hasNext(); ) {
      OpaqueKey key = keys.next();
      LocalEntry local = filter.test(key) ? haproxy.get(key) : null;
      if (local != null && !local.mayBeRemnant() && !local.entry().isExpiredAt(nowMs)) {
        StickEntry entry = local.hasTime() ? local.entry() : local.entry().withUsedMs(undatedMs);
        found.add(StickEntryCodec.encode(entry).later(config.clock().steppedMillis()));
      }
      if (++steps % StickTableWrite.ENTRIES_PER_CHUNK == 0) {
        haproxy.yieldToLink();
      }
    }
  }

  /** Zeroes keys of summed tables, and returns those that a balancer had counted. */
  private List<OpaqueKey> resetCounters(Collection<OpaqueKey> keys)
      throws IOException, InterruptedException {
    if (keys.isEmpty()) {
      return List.of();
    }
    return runIfConnected(haproxy -> resetCounters(haproxy, keys))
        .orElseGet(() -> keys.stream().filter(link.counterExchange()::reset).toList());
  }

  private static List<OpaqueKey> resetCounters(PeerWriter haproxy, Collection<OpaqueKey> keys)
      throws IOException, InterruptedException {
    List<OpaqueKey> counted = new ArrayList<>();
    haproxy.awaitEndOfRead();
    for (OpaqueKey key : keys) {
      if (haproxy.resetCounters(key)) {
        counted.add(key);
      }
    }
    haproxy.flush();
    // An update that crossed the reset has brought an old count back.
    for (OpaqueKey key : counted) {
      boolean unused = haproxy.resetCounters(key);
    }
    haproxy.flush();
    return counted;
  }

  private interface WriterTask<T> {
    T run(PeerWriter haproxy) throws IOException, InterruptedException;
  }

  /**
   * Repeats a task that a reload interrupts. Returns empty if HAProxy is already unreachable, or
   * exits meanwhile. The full write of the next connection then erases the idle entries.
   */
  private <T> Optional<T> runIfConnected(WriterTask<T> task)
      throws IOException, InterruptedException {
    if (link.problem() != null && link.tables() == null) {
      return Optional.empty();
    }
    for (int attempt = 1; ; attempt++) {
      try (PeerWriter haproxy = link.openWriter()) {
        return Optional.of(task.run(haproxy));
      } catch (IOException e) {
        if (link.hasExited()) {
          return Optional.empty();
        }
        if (!(e instanceof PeerWriter.ConnectionClosedException) || attempt == MAX_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private int erase(PeerWriter haproxy, Iterator<OpaqueKey> keys)
      throws IOException, InterruptedException {
    boolean readBack = haproxy.tables().size() <= MAX_ENTRIES_FOR_QUICK_READ;
    List<OpaqueKey> toVerify = new ArrayList<>();
    int count = 0;
    while (keys.hasNext()) {
      OpaqueKey key = keys.next();
      if (haproxy.erase(key)) {
        if (readBack) {
          toVerify.add(key);
        }
        if (++count % StickTableWrite.ENTRIES_PER_CHUNK == 0) {
          haproxy.yieldToLink();
        }
      }
    }
    haproxy.flush();
    // A client or another balancer may have created an entry again.
    toVerify.removeIf(key -> haproxy.get(key) != null || !mayBeFull(haproxy, key.scope()));
    if (!toVerify.isEmpty()) {
      haproxy.refresh();
      for (OpaqueKey key : toVerify) {
        LocalEntry local = haproxy.get(key);
        if (local != null
            && !local.mayBeRemnant()
            && !local.isLive()
            && local.origin() != LocalEntry.Origin.SENT) {
          throw new IOException(
              "stick table " + key.scopeName() + " is full and has nopurge, so it ignores changes");
        }
      }
    }
    return count;
  }

  /**
   * The admin socket deletes from any table, but a full one with {@code nopurge} ignores a blank
   * entry.
   */
  private static boolean mayBeFull(PeerWriter haproxy, Scope table) {
    return haproxy.tables().sizeLimit(table) == Integer.MAX_VALUE
        || haproxy.tables().evictions.isNopurge(table);
  }

  @Override
  public OptionalLong left() {
    AtomicLong count = remaining;
    return count == null ? OptionalLong.empty() : OptionalLong.of(Math.max(0, count.get()));
  }

  @Override
  public boolean isUnwritten() {
    LocalTables tables = link.tables();
    return tables != null && !tables.isWritten();
  }

  /** A table that the other balancers have removed too is no longer missing. */
  @Override
  public boolean isOver(ScopeReport report) {
    return report.reasons().containsKey(Reason.TABLE_MISSING)
        && !monitor.isRequired(report.scope());
  }

  @Override
  public List<Warning> warnings() {
    if (link.tables() == null && !link.isReloading()) {
      return List.of();
    }
    List<Warning> all = new ArrayList<>(monitor.warnings());
    all.addAll(fullTables.warnings());
    return all;
  }

  NodeStatus.QueueStatus pendingWrites() {
    return changed.status();
  }
}
