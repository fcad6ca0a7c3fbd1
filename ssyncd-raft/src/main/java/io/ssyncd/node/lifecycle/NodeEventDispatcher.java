package io.ssyncd.node.lifecycle;

import io.ssyncd.log.Entry;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.Role;
import io.ssyncd.log.concurrent.AdaptiveTicker;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.table.TableListener;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides in which order a member's parts handle each event: a tick of the timer, a change of the
 * Raft role, an applied entry, a move of the VIP, and a feed that opens or closes. It runs on the
 * node thread. The listeners of the Raft log and the replicated state are called on the log's
 * threads, and pass their work on.
 *
 * <p>A member is idle while it is ready, has a quorum, and receives no event. It then evaluates its
 * state only twice a second, to collect the results of the readiness checks and the status messages
 * of the other members.
 */
public final class NodeEventDispatcher
    implements LogListener, TableListener, LocalFeedRegistry.FeedStartStopListener {
  private static final Logger log = LoggerFactory.getLogger(NodeEventDispatcher.class);

  private final MemberContext context;
  private final NodeComponents parts;
  private final Consumer<String> onHalted;
  private final AtomicBoolean reconcileScheduled = new AtomicBoolean();
  private volatile @Nullable AdaptiveTicker ticker;
  private long nextStatusRefreshNanos;
  private boolean leaseCheckScheduled;
  private boolean hadQuorumAtLastTick;
  private volatile long tickedNanos;

  NodeEventDispatcher(MemberContext context, NodeComponents parts, Consumer<String> onHalted) {
    this.context = context;
    this.parts = parts;
    this.onHalted = onHalted;
    this.nextStatusRefreshNanos = context.runtime().nanoTime();
    this.tickedNanos = nextStatusRefreshNanos;
  }

  void startTicking() {
    Duration interval = context.tuning().memberStatusInterval();
    AdaptiveTicker periodic =
        context.loop().newTicker(interval.dividedBy(2), interval.multipliedBy(2), this::onTimer);
    ticker = periodic;
    periodic.start();
  }

  private void onTimer() {
    long now = context.runtime().nanoTime();
    try {
      tick();
    } finally {
      if (now - nextStatusRefreshNanos >= 0) {
        nextStatusRefreshNanos = now + context.tuning().memberStatusInterval().toNanos();
        refreshClusterViewAndPublishStatus();
      }
    }
    if (!isSettled()) {
      leaveIdleState();
    }
  }

  private void tick() {
    recordProgress();
    LogStatus now = context.raft().status();
    hadQuorumAtLastTick = now.quorum();
    scheduleLeaseCheckIfLeader();
    parts.leadership.renewLease(now);
    parts.replication.advancePromotion(now);
    parts.health.recompute();
    parts.leadership.tick();
    parts.replication.resyncIfNeeded();
    parts.leadership.restoreLocalReplicaIfNeeded(now);
    parts.cluster.recordFreshness(now);
    parts.replication.exchangeRecordsWithLeader(now);
    parts.reporting.tick(now);
  }

  private void refreshClusterViewAndPublishStatus() {
    parts.cluster.refreshMembers();
    parts.replication.refresh();
    // The preceding tick has just computed the readiness. An outdated report could make a faulty
    // leader hand over to this member, although this member has the same fault.
    parts.reporting.refresh();
    parts.cluster.checkConsistency(parts.replication.isLeader());
    parts.commands.tick();
  }

  @Override
  public void roleChanged(Role role, long term) {
    parts.replication.fenceWrites(role, term);
    context
        .loop()
        .execute(
            () -> {
              log.debug("This member's Raft role is {} in term {}.", role, term);
              parts.replication.onRoleChanged(role, term);
              leaveIdleState();
              tick();
            });
  }

  @Override
  public void leaderChanged(@Nullable String leader, long term) {
    log.debug("The leader of term {} is {}.", term, leader == null ? "unknown" : leader);
  }

  @Override
  public void halted(String reason) {
    parts.reporting.onHalted(reason);
    parts.replication.fenceWrites(Role.INACTIVE, 0);
    context
        .loop()
        .execute(
            () -> {
              log.error("The Raft log has halted, so this member no longer replicates: {}", reason);
              parts.replication.onRoleChanged(Role.INACTIVE, 0);
            });
    onHalted.accept(reason);
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (entry instanceof Entry.Open
        || entry instanceof Entry.Command
        || (entry instanceof Entry.Restore restore
            && restore.step() instanceof Entry.RestoreStep.End)) {
      scheduleReconcile();
    }
    leaveIdleState();
  }

  @Override
  public void restored(long index) {
    scheduleReconcile();
    leaveIdleState();
  }

  /** One run covers several entries, or the replay of the log would queue one run per entry. */
  private void scheduleReconcile() {
    if (reconcileScheduled.compareAndSet(false, true)) {
      context.loop().execute(this::reconcileWithReplicatedState);
    }
  }

  /**
   * Continues or restarts this member's promotion, and starts or stops replicating farms as an
   * operator has ordered. Called after this member has applied a leader's first log entry (OPEN),
   * an operator command or a snapshot.
   */
  private void reconcileWithReplicatedState() {
    reconcileScheduled.set(false);
    // A slow first commit can outlast a new leader's lease, which would abort its first write.
    parts.leadership.renewLease(context.raft().status());
    parts.replication.reconcileWithReplicatedState();
  }

  @Override
  public void onOpened(LocalFeed feed) {
    parts.commands.onOpened(feed);
    parts.replication.onOpened(feed);
  }

  @Override
  public void beforeEndpointCloses(LocalFeed feed) {
    parts.replication.beforeEndpointCloses(feed);
  }

  /** Handles a move of the VIP, a change of maintenance mode, and a step of a verified handover. */
  void onVipOrReadinessChanged() {
    leaveIdleState();
    tick();
    parts.reporting.publish();
  }

  /** Notifies the listeners, keepalived and the other members of a new promotion state. */
  void onPromotionStateChanged() {
    leaveIdleState();
    parts.reporting.onPromotionStateChanged();
    parts.health.recompute();
    parts.leadership.tick();
    parts.reporting.publish();
  }

  void onRecordsRestoredWithoutQuorum() {
    parts.leadership.onRecordsRestoredWithoutQuorum();
  }

  /**
   * Renews a leader's lease and checks its quorum five times per election timeout, even if the
   * leader is idle.
   */
  private void scheduleLeaseCheckIfLeader() {
    if (!leaseCheckScheduled && parts.replication.isLeader()) {
      leaseCheckScheduled = true;
      Duration delay = context.config().log().electionTimeout().dividedBy(5);
      NodeLoop.Timer unused = context.loop().schedule(delay, this::checkLease);
    }
  }

  private void checkLease() {
    leaseCheckScheduled = false;
    scheduleLeaseCheckIfLeader();
    LogStatus now = context.raft().status();
    if (now.quorum() == hadQuorumAtLastTick) {
      parts.leadership.renewLease(now);
    } else {
      leaveIdleState();
      tick();
    }
  }

  private boolean isSettled() {
    NodeState state = parts.replication.state();
    return (state == NodeState.FOLLOWER || state == NodeState.INGESTING)
        && parts.health.reportedReadiness().resourcesWithProblems().isEmpty();
  }

  private void leaveIdleState() {
    AdaptiveTicker running = ticker;
    if (running != null) {
      running.onEvent();
    }
  }

  void recordProgress() {
    tickedNanos = context.runtime().nanoTime();
  }

  /**
   * Returns how long the node thread has made no progress. Thread-safe; meaningful once the member
   * has started.
   */
  public Duration timeSinceLastTick() {
    return Duration.ofNanos(context.runtime().nanoTime() - tickedNanos);
  }
}
