package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.active.SummedTables;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The selected stick tables of one HAProxy process, and how far they have been written. The public
 * methods are thread-safe unless they say otherwise, and the rest needs the connection's lock.
 */
public final class LocalTables {
  final MemberState member;
  final ProcessFacts process;
  final Mirrors mirrors;
  public final Evictions evictions = new Evictions();
  final TableChecks checks;
  final TransferWatch transfers;
  final Ancestry ancestry;
  final Observer observer;
  final EntryReconciler reconciler;
  final EntryWriter out;
  private final SummedTables summed;
  private final Set<Scope> tablesWithLostEntries = ConcurrentHashMap.newKeySet();
  private volatile boolean written;
  private volatile boolean closed;

  /** Counts the requests for a full write that no completed one has served. */
  private final AtomicLong requestedFullWrites = new AtomicLong();

  private long requestsAtStart;
  private boolean fullWriteStarted;
  private boolean fullWriteRunning;
  private boolean resumingRefill;

  LocalTables(HaproxyLink link, @Nullable LocalTables predecessor) {
    this.member = link.member;
    this.process = new ProcessFacts(member.runtime.nanoTime());
    this.mirrors = new Mirrors(this);
    this.checks = new TableChecks(this);
    this.transfers = new TransferWatch(this, predecessor);
    this.ancestry = new Ancestry(this, predecessor);
    this.observer = new Observer(this);
    this.reconciler = new EntryReconciler(this);
    this.out = new EntryWriter(this);
    this.summed =
        new SummedTables(
            member.config,
            link.counters(),
            link.counterExchange(),
            predecessor == null ? null : predecessor.summed);
  }

  void define(TableDefinition table) {
    if (!mirrors.define(table)) {
      summed.define(table);
    }
  }

  void onReconnectedToSameProcess() {
    process.reconnected = true;
    transfers.onReconnectedToSameProcess();
  }

  void onStartedEmpty() {
    if (!process.startedEmpty && !process.reconnected && !written) {
      member.start.onStartedEmpty();
    }
    process.startedEmpty = true;
  }

  /** Returns whether the connection has ended, so that the tables describe a previous process. */
  public boolean isClosed() {
    return closed;
  }

  void onClosed() {
    closed = true;
    process.closedNanos = member.runtime.nanoTime();
    transfers.forgetPredecessor();
  }

  /** Call twice a second. */
  void onTick() {
    reconciler.onTick();
    if (!observer.awaitsFirstWrite()
        && (!written || nanosSinceConnected() > TimeUnit.SECONDS.toNanos(30))) {
      transfers.forgetPredecessor();
    }
  }

  long nanosSinceConnected() {
    return member.runtime.nanoTime() - process.connectedNanos;
  }

  public List<NodeStatus.QueueStatus> queues() {
    return List.of(out.assignments.queueStatus(), out.recentWrites.queueStatus());
  }

  public SummedTables summed() {
    return summed;
  }

  /** Takes the number of entries in each table, as the admin socket shows it. */
  public void onEntriesCounted(Map<Scope, Long> counts) {
    checks.onEntriesCounted(counts);
  }

  /** Returns the table's {@code size}, or {@link Integer#MAX_VALUE} if it is unknown. */
  public int sizeLimit(Scope scope) {
    return evictions.sizeLimit(scope);
  }

  /** Returns the names of all tables of the peers section, including those not selected. */
  public SortedSet<String> sharedNames() {
    return mirrors.sharedNames();
  }

  public Set<Scope> scopes() {
    return mirrors.scopes();
  }

  /** Returns a table's layout, or null if HAProxy does not share it or it is not selected. */
  public @Nullable TableLayout layout(Scope scope) {
    TableMirror mirror = mirrors.find(scope);
    return mirror == null ? null : mirror.definition.layout();
  }

  /** Like {@link #layout}, but also for a summed table. */
  @Nullable TableLayout anyLayout(Scope scope) {
    TableLayout layout = layout(scope);
    return layout == null ? summed.layout(scope) : layout;
  }

  /** Needs the connection's lock. */
  public TableMirror mirror(Scope scope) {
    return mirrors.of(scope);
  }

  /** Needs the connection's lock. */
  public @Nullable LocalEntry get(OpaqueKey key) {
    TableMirror mirror = mirrors.find(key.scope());
    return mirror == null ? null : mirror.get(key);
  }

  public boolean hasOversizedKeys(Scope scope) {
    return mirrors.hasOversizedKeys(scope);
  }

  public int size() {
    return mirrors.size();
  }

  /** Returns whether HAProxy has more entries than {@link HaproxyConfig#maxMirroredEntries}. */
  public boolean hasOverflowed() {
    return mirrors.hasOverflowed();
  }

  /** Returns whether a full write to this process has completed. */
  public boolean isWritten() {
    return written;
  }

  boolean hasFullWriteStarted() {
    return fullWriteStarted;
  }

  boolean isFullWriteRunning() {
    return fullWriteRunning;
  }

  /** Returns the tables that have lost entries which no full write has restored yet. */
  public Set<Scope> tablesWithLostEntries() {
    return Collections.unmodifiableSet(tablesWithLostEntries);
  }

  void onEntryLost(Scope scope) {
    tablesWithLostEntries.add(scope);
  }

  public boolean needsFullWrite() {
    return !written || requestedFullWrites.get() > 0 || transfers.needsRepair();
  }

  /** Makes the next write a full one. */
  public void requestFullWrite() {
    requestedFullWrites.incrementAndGet();
  }

  /** Call while the {@link PeerWriter} is open and no full read is running. */
  public void onFullWriteStarted() {
    resumingRefill = fullWriteStarted && process.startedEmpty;
    fullWriteStarted = true;
    requestsAtStart = requestedFullWrites.get();
    fullWriteRunning = true;
    transfers.onFullWriteStarted();
  }

  /** Call while the {@link PeerWriter} is open, so that no full read can intervene. */
  public void onFullWriteCompleted() {
    requestedFullWrites.addAndGet(-requestsAtStart);
    requestsAtStart = 0;
    tablesWithLostEntries.clear();
    written = true;
    transfers.onFullWriteCompleted();
    ancestry.onAllReconciled();
  }

  /**
   * Returns whether this write continues an interrupted refill. Needs an open {@link PeerWriter}.
   */
  public boolean isResumingRefill() {
    return resumingRefill && !written;
  }

  void onWriterClosed() {
    fullWriteRunning = false;
  }
}
