package io.ssyncd.haproxy.share;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.reconcile.Action;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.reconcile.Replicated;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ObjLongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives the {@link Reconciler} the replicated value of a key, and proposes the resulting changes to
 * the leader until the replica shows them. Thread-safe; no method blocks.
 */
public final class ChangeProposer {
  /**
   * A change that all balancers have received is committed with the others of its period, because
   * only the loss of all hosts would lose it. The periods of all members end together.
   */
  private static final long COMMIT_PERIOD_MS = 400;

  /** After this time, a balancer proposes another one's change, whose origin may have died. */
  private static final long ADOPTION_DELAY_NANOS =
      Duration.ofMillis(COMMIT_PERIOD_MS + 250).toNanos();

  /** A request without a response for this long shows that nothing can be committed. */
  private static final long STUCK_NANOS = Duration.ofMillis(500).toNanos();

  private static final Logger log = LoggerFactory.getLogger(ChangeProposer.class);

  /** Is called on any thread, with the proposer's monitor held. No method may block. */
  public interface Listener {
    /** The replicated value of a key has changed, although the log has not. */
    void onOutdated(OpaqueKey key);

    /** Refused changes have room again, so a full read should find them. */
    void onCapacityAvailable();

    /** An entry is being proposed to a leader that may run 1.3.0. */
    void onProposedToMixedCluster(StickEntry entry);
  }

  /**
   * The reconciler's action for one key.
   *
   * @param recorded whether the key has a record
   * @param refused whether the change has found no room, so that HAProxy alone has it
   */
  public record Outcome(Action action, Replicated replicated, boolean recorded, boolean refused) {}

  /** A proposal, and the change that was pending when it was taken. */
  private record Sent(PendingChanges.Pending pending, StickChange change) {
    OpaqueKey key() {
      return change.entry().key();
    }

    /** Returns whether the key has not changed since. Every change creates a new instance. */
    @SuppressWarnings("ReferenceEquality")
    boolean isCurrent() {
      return pending.change == change;
    }
  }

  private final MemberRuntime runtime;
  private final HaproxyConfig config;
  private final NodeLoop thread;
  private final DeadlineTimer timer;
  private final Listener listener;
  private final DirectSender direct;
  private final PendingChanges pending;
  private final ProposalSchedule schedule;

  /** The proposals to delete or evict a record. Their callers repeat them after a failure. */
  private final Map<OpaqueKey, OpaqueRecord> removals = new LinkedHashMap<>();

  private volatile @Nullable ProposalChannel channel;
  private volatile boolean promoted;
  private boolean hitRecordLimit;
  private long conflicts;

  public ChangeProposer(
      MemberRuntime runtime, HaproxyConfig config, NodeLoop thread, Listener listener) {
    this.runtime = runtime;
    this.config = config;
    this.thread = thread;
    this.timer = thread.newTimer(() -> logFailure(this::sendIfDue));
    this.listener = listener;
    this.direct = new DirectSender(runtime, config, thread, this);
    this.pending = new PendingChanges(config, this::state);
    this.schedule =
        new ProposalSchedule(
            config.interval(), key -> state().get(key) != null, runtime.nanoTime());
  }

  public void setChannel(ProposalChannel newChannel) {
    channel = newChannel;
  }

  public @Nullable ProposalChannel channel() {
    return channel;
  }

  public DirectSender direct() {
    return direct;
  }

  /**
   * Call before a new leader's first write. Its replica is current, even without the cluster time.
   */
  public void onPromoted() {
    promoted = true;
  }

  /** Returns whether the replica has everything that this member had before the daemon's start. */
  public boolean hasReplica() {
    ProposalChannel current = channel;
    return current != null && (promoted || current.hasWholeReplica());
  }

  /** Returns whether the replica has caught up with the cluster since the daemon's start. */
  public boolean isCaughtUp() {
    ProposalChannel current = channel;
    return current != null && (promoted || current.isCaughtUp());
  }

  public boolean isLeader() {
    ProposalChannel current = channel;
    return current != null && current.isLeader();
  }

  /** Returns the replica. Call only after {@link #setChannel}. */
  public TableView state() {
    return Objects.requireNonNull(channel).state();
  }

  /** Returns whether the changes cannot be committed at present. */
  public synchronized boolean isStuck() {
    return schedule.isStuck(runtime.nanoTime(), STUCK_NANOS);
  }

  /** Returns a key's record in its own layout, or null. */
  public @Nullable StickEntry recordOf(OpaqueKey key, TableLayout likelyLayout) {
    return pending.recordOf(key, likelyLayout);
  }

  /**
   * Decides about a key, and queues the change that results. Call only if {@link #hasReplica}.
   *
   * @param local HAProxy's entry, if any
   * @param record the result of {@link #recordOf}, or null to look it up
   * @param propose false if nothing may change
   * @return null if the layout cannot hold the record, which the local entry must then not change
   */
  public synchronized @Nullable Outcome reconcile(
      OpaqueKey key,
      TableLayout layout,
      @Nullable StickEntry local,
      @Nullable StickEntry record,
      Function<Replicated, Action> decide,
      boolean propose) {
    StickEntry latest = record == null ? recordOf(key, layout) : record;
    if (latest != null && !layout.accepts(latest)) {
      return null;
    }
    PendingChanges.View view = pending.view(key, layout, local, latest, isCaughtUp());
    // An update that arrives before a purge has run in HAProxy shows the purged entry.
    Action action =
        local != null && Objects.requireNonNull(channel).isBeingErased(key) && isCaughtUp()
            ? Action.of(Action.Effect.ERASE, null)
            : decide.apply(view.replicated());
    StickEntry wanted = action.wanted();
    Action.Priority priority = action.priority();
    if (!propose || wanted == null || priority == Action.Priority.NONE) {
      return new Outcome(action, view.replicated(), latest != null, false);
    }
    if (priority == Action.Priority.USE) {
      direct.addUse(wanted);
      return new Outcome(action, view.replicated(), latest != null, false);
    }
    if (pending.isEmpty()) {
      schedule.onDrained();
    }
    PendingChanges.Pending changes =
        pending.addLocal(
            view, wanted, action.assertive(), priority.isAtLeast(Action.Priority.ASSIGNMENT));
    boolean stored = pending.store(key, changes, priority == Action.Priority.DECISION);
    long now = runtime.nanoTime();
    boolean stuck = schedule.isStuck(now, STUCK_NANOS);
    StickEntry committed = view.committed();
    boolean moves =
        committed != null && committed.hasServer() && !committed.server().equals(wanted.server());
    boolean shared =
        (stuck
                || priority == Action.Priority.DECISION
                || (priority == Action.Priority.ASSIGNMENT && !moves))
            && priority != Action.Priority.COUNTERS
            && direct.add(
                toShare(changes, view),
                changes.assignedMs,
                priority == Action.Priority.DECISION,
                stuck);
    if (stored && priority == Action.Priority.COUNTERS) {
      schedule.deferCounters(key, now);
      if (stuck) {
        direct.addUse(wanted);
      }
    } else if (stored) {
      boolean mayWait = shared && priority == Action.Priority.ASSIGNMENT && !moves;
      schedule.add(key, now, mayWait ? now + nanosUntilEndOfPeriod() : now);
    }
    setTimer();
    return new Outcome(action, view.replicated(), latest != null, !stored);
  }

  /** A move away from an uncommitted server must name it. */
  private static StickChange toShare(PendingChanges.Pending changes, PendingChanges.View before) {
    StickEntry held = before.replicated().entry();
    return held != null && changes.left.contains(held.server())
        ? changes.change.leaving(held.server())
        : changes.change;
  }

  private long nanosUntilEndOfPeriod() {
    return TimeUnit.MILLISECONDS.toNanos(
        COMMIT_PERIOD_MS - Math.floorMod(clusterTimeOf(config.nowMs()), COMMIT_PERIOD_MS));
  }

  /** Converts a time of this host's entries. Call only after {@link #setChannel}. */
  public long clusterTimeOf(long localMs) {
    return localMs + state().storedTimeAheadMs(Kind.HAPROXY);
  }

  /**
   * Takes over another balancer's change, unless it is outdated.
   *
   * @param basis the last purge or clear that the other balancer had executed
   * @return the resulting entry if it has found no room, and otherwise null
   */
  synchronized @Nullable StickEntry adopt(
      StickChange change, long assignedMs, long basis, Consumer<OpaqueKey> onAdopted) {
    ProposalChannel current = channel;
    StickEntry entry = change.entry();
    OpaqueKey key = entry.key();
    if (current == null
        || current.isOvertaken(key, basis)
        || current.isBeingErased(key)
        || entry.isExpiredAt(config.nowMs())) {
      return null;
    }
    StickEntry record = recordOf(key, entry.layout());
    if (record != null && !entry.layout().accepts(record)) {
      return null;
    }
    PendingChanges.View view = pending.view(key, entry.layout(), entry, record, isCaughtUp());
    StickEntry held = view.replicated().entry();
    if (new StickChange(entry, change.base(), false, Math.min(change.voidFromMs(), entry.usedMs()))
        .isVoidedBy(state(), /* recreated= */ held != null)) {
      return null;
    }
    StickEntry wanted = PendingChanges.applyShared(view, held, change, assignedMs);
    if (held != null && showsAllOf(held, wanted)) {
      return null;
    }
    conflicts +=
        view.pending() != null
                && view.pending().own
                && held != null
                && held.hasServer()
                && !held.server().equals(wanted.server())
            ? 1
            : 0;
    if (!pending.store(
        key,
        PendingChanges.addShared(view, change, assignedMs),
        !wanted.hasSameVersionsAs(
            held == null ? StickEntry.blank(key, entry.layout(), 0) : held))) {
      return wanted;
    }
    schedule.deferAdopted(key, runtime.nanoTime(), ADOPTION_DELAY_NANOS);
    setTimer();
    onAdopted.accept(key);
    return null;
  }

  private static boolean showsAllOf(StickEntry held, StickEntry wanted) {
    return held.hasSameDataAs(wanted)
        && held.hasSameVersionsAs(wanted)
        && wanted.usedMs() <= held.usedMs() + LocalEntry.CLOCK_JITTER_MS;
  }

  /** Queues the pending changes of the given keys for one member that has missed some. */
  synchronized void forEachPending(List<OpaqueKey> keys, ObjLongConsumer<StickChange> visitor) {
    for (OpaqueKey key : keys) {
      PendingChanges.Pending changes = pending.get(key);
      if (changes != null) {
        visitor.accept(changes.change, changes.assignedMs);
        // The member may have any of the servers that the client has left.
        changes.left.forEach(
            server -> visitor.accept(changes.change.leaving(server), changes.assignedMs));
      }
    }
  }

  public synchronized List<OpaqueKey> pendingKeys() {
    return pending.keys();
  }

  /**
   * Returns whether a key whose record has changed is being proposed. It then needs no write,
   * because the response reports any other outcome than HAProxy's.
   */
  public synchronized boolean deferWrite(OpaqueKey key) {
    PendingChanges.Pending changes = pending.get(key);
    if (changes == null || !changes.inFlight || !changes.own || changes.change.base() != null) {
      return false;
    }
    changes.missedWrite = true;
    return true;
  }

  public synchronized boolean hasPendingChange(OpaqueKey key) {
    return pending.get(key) != null;
  }

  /**
   * Proposes to delete or evict a record unless it has a later use. Returns false if the queue is
   * full.
   */
  public synchronized boolean remove(OpaqueKey key, long usedMs, boolean evicted) {
    if (removals.size() >= PendingChanges.MAX_KEYS) {
      return false;
    }
    removals.put(key, StickChange.encodeRemoval(key, usedMs, evicted));
    schedule.sendBy(runtime.nanoTime());
    setTimer();
    return true;
  }

  /** Drops the changes of entries that an operator has purged or cleared. */
  public synchronized void discard(Predicate<OpaqueKey> keys) {
    pending.removeIf((key, changes) -> keys.test(key));
    schedule.removeIf(keys);
    direct.discard(keys);
  }

  /** Drops the changes that {@code clear table} has removed with the entry. */
  public synchronized void discard(OpaqueKey key, ClearedEntries.Loss loss) {
    PendingChanges.Pending changes = pending.get(key);
    if (changes != null
        && changes.change.entry().usedMs() <= loss.usedMs() + LocalEntry.CLOCK_JITTER_MS) {
      pending.remove(key);
    }
  }

  /** Proposes all deferred changes now, and returns whether nothing is left to commit. */
  public synchronized boolean flush() {
    long now = runtime.nanoTime();
    makeDue(schedule.takeDeferred(now, ADOPTION_DELAY_NANOS, /* all= */ true), now);
    boolean idle = schedule.isIdle() && removals.isEmpty();
    if (!idle) {
      schedule.sendBy(now);
      setTimer();
    }
    return idle;
  }

  /** Waits until {@link #flush} has nothing left, and returns false after the timeout. */
  public synchronized boolean awaitCommits(Duration timeout) throws InterruptedException {
    long endNanos = runtime.nanoTime() + timeout.toNanos();
    boolean unused = flush();
    while (!(schedule.isIdle() && removals.isEmpty())) {
      long leftNanos = endNanos - runtime.nanoTime();
      if (leftNanos <= 0) {
        return false;
      }
      runtime.waitOn(this, Duration.ofNanos(leftNanos));
    }
    return true;
  }

  /** Call twice a second. */
  public void onTick() {
    direct.onTick();
    synchronized (this) {
      if (hitRecordLimit && state().count(Kind.HAPROXY) < config.maxEntries() * 0.9) {
        hitRecordLimit = false;
        listener.onCapacityAvailable();
      }
    }
  }

  private void setTimer() {
    Long next = schedule.nextNanos();
    if (next != null) {
      timer.runBy(next);
    }
  }

  private void makeDue(List<OpaqueKey> keys, long now) {
    for (OpaqueKey key : keys) {
      PendingChanges.Pending changes = pending.get(key);
      if (changes != null && !dropIfSettled(key, changes) && !awaitsErasure(key, changes, now)) {
        schedule.add(key, now, now);
      }
    }
  }

  /**
   * Keeps a change that a deletion has ended, without proposing it again. The reconciler drops it,
   * because it must know of it to erase the entry. Without a table in HAProxy, the change expires.
   */
  private boolean awaitsErasure(OpaqueKey key, PendingChanges.Pending changes, long now) {
    if (state().get(key) != null || !changes.change.isVoidedBy(state(), /* recreated= */ false)) {
      return false;
    }
    listener.onOutdated(key);
    schedule.deferAdopted(key, now, ADOPTION_DELAY_NANOS);
    return true;
  }

  /** Drops a change that has expired, or that the record shows already. */
  private boolean dropIfSettled(OpaqueKey key, PendingChanges.Pending changes) {
    StickEntry entry = changes.change.entry();
    StickEntry record = recordOf(key, entry.layout());
    StickEntry result =
        record == null
            ? entry
            : PendingChanges.changeOf(changes, record).convertFor(record).applyTo(record);
    // The last known replica can have entries that are never committed.
    boolean settled =
        entry.isExpiredAt(config.nowMs())
            || (record != null && isCaughtUp() && showsAllOf(record, result));
    if (settled) {
      pending.remove(key);
    }
    return settled;
  }

  private void sendIfDue() {
    ProposalChannel current = Objects.requireNonNull(channel);
    long basis = current.basis();
    List<SessionRecord> records = new ArrayList<>();
    List<Sent> sent = new ArrayList<>();
    long dueNanos = takeNextRequest(current, records, sent);
    if (!records.isEmpty()) {
      var unused =
          CompletableFuture.completedFuture(records)
              .thenCompose(all -> current.propose(basis, all))
              .whenCompleteAsync(
                  (applied, error) -> logFailure(() -> onResponse(sent, dueNanos, applied, error)),
                  thread);
    }
  }

  /** The executor would discard the exception. */
  private static void logFailure(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException e) {
      log.error("HAProxy's changes could not be proposed because of an internal error.", e);
    }
  }

  /** Returns when the request's oldest change became due. */
  private synchronized long takeNextRequest(
      ProposalChannel current, List<SessionRecord> records, List<Sent> sent) {
    long now = runtime.nanoTime();
    makeDue(schedule.takeDeferred(now, ADOPTION_DELAY_NANOS, /* all= */ false), now);
    long dueNanos = schedule.oldestDueNanos(now);
    if (schedule.maySend(now)) {
      boolean mixed = !current.isUpgraded() && current.isCaughtUp();
      int bytes = 0;
      for (OpaqueKey key; hasRoom(records, bytes) && (key = schedule.poll()) != null; ) {
        PendingChanges.Pending changes = pending.get(key);
        // The leader must decide one key's changes in order, so the response makes the next one
        // due.
        if (changes == null || changes.inFlight) {
          continue;
        }
        StickEntry entry = changes.change.entry();
        if (entry.isExpiredAt(config.nowMs())) {
          pending.remove(key);
          continue;
        }
        changes.inFlight = true;
        sent.add(new Sent(changes, changes.change));
        StickEntry record = changes.left.isEmpty() && !mixed ? null : recordOf(key, entry.layout());
        StickChange change = PendingChanges.changeOf(changes, record);
        bytes += append(change.encode(), records);
        if (mixed) {
          listener.onProposedToMixedCluster(
              record == null ? entry : change.convertFor(record).applyTo(record));
        }
      }
      for (Iterator<OpaqueRecord> each = removals.values().iterator();
          each.hasNext() && hasRoom(records, bytes);
          each.remove()) {
        bytes += append(each.next(), records);
      }
      schedule.onTaken(/* more= */ !removals.isEmpty());
      if (records.isEmpty()) {
        onProgress();
      } else {
        schedule.onSent(dueNanos, sent.size(), direct.isFlooded(), now);
      }
    }
    setTimer();
    return dueNanos;
  }

  private static boolean hasRoom(List<SessionRecord> records, int bytes) {
    return records.size() < ProposalChannel.MAX_RECORDS && bytes < ProposalChannel.MAX_BYTES;
  }

  private static int append(OpaqueRecord record, List<SessionRecord> records) {
    records.add(record);
    return record.key().key().length() + record.value().length();
  }

  private synchronized void onResponse(
      List<Sent> sent, long dueNanos, @Nullable Boolean applied, @Nullable Throwable error) {
    // A purge may have discarded a key's changes, and the key may have new ones.
    sent.removeIf(each -> pending.get(each.key()) != each.pending());
    boolean committed = Boolean.TRUE.equals(applied);
    for (Sent each : sent) {
      PendingChanges.Pending changes = each.pending();
      if (changes.missedWrite && !(committed && each.isCurrent())) {
        listener.onOutdated(each.key());
      }
      changes.inFlight = false;
      changes.missedWrite = false;
    }
    if (committed) {
      schedule.onCommitted(dueNanos);
      sent.forEach(this::onCommitted);
    } else {
      log.debug("The leader did not commit {} changes.", sent.size(), error);
      schedule.onFailed(dueNanos, sent.stream().map(Sent::key).toList(), runtime.nanoTime());
    }
    onProgress();
    setTimer();
  }

  private void onProgress() {
    if (pending.isEmpty()) {
      schedule.onDrained();
    }
    if (pending.pollCapacityAvailable()) {
      listener.onCapacityAvailable();
    }
    runtime.wakeAll(this);
  }

  private void onCommitted(Sent sent) {
    OpaqueKey key = sent.key();
    PendingChanges.Pending changes = sent.pending();
    StickEntry entry = changes.change.entry();
    StickEntry record = recordOf(key, entry.layout());
    long now = runtime.nanoTime();
    if (record == null && awaitsErasure(key, changes, now)) {
      return;
    }
    boolean leftItsOwnServer = record != null && changes.left.contains(record.server());
    if (!sent.isCurrent() || leftItsOwnServer) {
      if (leftItsOwnServer || !entry.hasSameDecisionsAs(sent.change().entry())) {
        schedule.add(key, now, now);
      } else {
        schedule.deferCounters(key, now);
      }
      return;
    }
    pending.remove(key);
    hitRecordLimit |= record == null && state().count(Kind.HAPROXY) >= config.maxEntries() * 0.99;
    // A write during the commit may still have applied this change, although another overtook it.
    if (record != null && !record.convertTo(entry.layout(), entry).hasSameDataAs(entry)) {
      conflicts +=
          changes.own && entry.hasServer() && !record.server().equals(entry.server()) ? 1 : 0;
      listener.onOutdated(key);
    }
  }

  /** Returns how long the oldest change has been due without being committed. */
  public synchronized Duration lag() {
    return pending.isEmpty()
        ? Duration.ZERO
        : Duration.ofNanos(schedule.lagNanos(runtime.nanoTime()));
  }

  /**
   * Counts an assignment of this balancer that has lost to another server before it was proposed.
   */
  public synchronized void countConflict() {
    conflicts++;
  }

  /** Counts the assignments of this balancer that lost to another server. */
  public synchronized long conflictCount() {
    return conflicts;
  }

  public synchronized List<NodeStatus.QueueStatus> queues() {
    return List.of(
        new NodeStatus.QueueStatus(
            "haproxy counters", schedule.deferredCount(), PendingChanges.MAX_KEYS, 0),
        pending.status());
  }
}
