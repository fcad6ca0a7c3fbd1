package io.ssyncd.node.lifecycle;

import io.ssyncd.log.Role;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.leader.LeadershipPart;
import io.ssyncd.node.policy.LeadershipPolicy;
import io.ssyncd.node.runtime.NodeLoop;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shuts a member down without losing changes: stops ingest, waits for pending changes to commit,
 * hands over the VIP, and closes the components. Every step has a timeout.
 */
public final class NodeShutdown {
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration FEED_CLOSE_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration POLL = Duration.ofMillis(20);

  /**
   * The longest time that shutdown waits for another member to take the VIP. With this limit,
   * shutdown ends well within systemd's default stop timeout of 90 s even if the setting
   * promotion.deadline is long.
   */
  private static final Duration MAX_HANDOVER_WAIT = Duration.ofSeconds(30);

  private static final Logger log = LoggerFactory.getLogger(NodeShutdown.class);

  private final MemberContext context;
  private final NodeComponents parts;
  private final int failuresBeforeShutdown;
  private boolean hadQuorum;

  public NodeShutdown(NodeComponents parts) {
    this.parts = parts;
    this.context = parts.context;
    this.failuresBeforeShutdown = parts.leadership.failedTransferCount();
  }

  /** Blocks until the member has stopped. */
  public void run() {
    commitPendingChangesAndStopLeading();
    handOverVip();
    context.raft().close();
    closeComponents();
  }

  /**
   * Stops reading local changes, waits briefly for the queued changes to commit, and then stops
   * acting as the leader.
   */
  private void commitPendingChangesAndStopLeading() {
    parts.leadership.stopHandovers();
    // The handover itself interrupts the quorum, so this must be read first.
    hadQuorum = context.raft().status().quorum();
    if (parts.leadership.bestSuccessor() != null
        || (hadQuorum && context.raft().status().role() != Role.LEADER)) {
      parts.leadership.commitPolledChanges();
    }
    CompletableFuture<Void> committed =
        onNodeThread(
            () -> {
              parts.leadership.onShutdown();
              return parts.replication.stopIngest();
            });
    if (!awaitSuccessWithin(committed, STEP_TIMEOUT)) {
      log.warn(
          "Shutting down before all local changes were confirmed as committed. The latest changes"
              + " may not be replicated.");
    }
    CompletableFuture<Void> ended =
        onNodeThread(
            () -> {
              parts.replication.stopLeading();
              parts.leadership.tick();
              return CompletableFuture.completedFuture(null);
            });
    boolean unused = awaitSuccessWithin(ended, STEP_TIMEOUT);
  }

  /**
   * Waits until the successor that the leadership policy chose has taken the VIP. Without the wait,
   * this host would lose the VIP as soon as this process exits, and keepalived could give the VIP
   * to any member.
   */
  private void handOverVip() {
    LeadershipPart leadership = parts.leadership;
    NodeConfig.Promotion promotion = context.config().promotion();
    if (!promotion.drawsAddress()
        || !hadQuorum
        || !leadership.mayRetainVip()
        || leadership.bestSuccessor() == null) {
      return;
    }
    BooleanSupplier failed =
        () ->
            (leadership.failedTransferCount() > failuresBeforeShutdown && isLeader())
                || leadership.bestSuccessor() == null;
    Duration timeout =
        Collections.min(
            List.of(
                MAX_HANDOVER_WAIT,
                promotion.deadline().plusMillis(LeadershipPolicy.PREEMPTION_TIME)));
    boolean ended =
        awaitCondition(() -> !leadership.mayRetainVip() || failed.getAsBoolean(), timeout);
    if (!ended || leadership.mayRetainVip()) {
      log.warn(
          "No other member has taken the VIP yet. This member stops anyway{}.",
          leadership.isGuarded() ? ", and keepalived keeps the VIP on this host" : "");
    } else if (!awaitCondition(
        () -> parts.replication.forwardingQueues().stream().allMatch(q -> q.depth() == 0),
        STEP_TIMEOUT)) {
      log.warn("Some sessions that were created during the handover have not reached the leader.");
    }
  }

  /**
   * Blocks until the condition becomes true or the timeout expires, and returns whether it became
   * true. The condition is evaluated on the thread that polls for the VIP.
   */
  private boolean awaitCondition(BooleanSupplier condition, Duration timeout) {
    CompletableFuture<Void> met = new CompletableFuture<>();
    Runnable check =
        () -> {
          if (!met.isDone() && condition.getAsBoolean()) {
            met.complete(null);
          }
        };
    context.threads().vipPoller().scheduleRepeating(POLL, check);
    return awaitSuccessWithin(met, timeout);
  }

  private boolean isLeader() {
    return context.raft().status().role() == Role.LEADER;
  }

  /** Closes all components except the Raft log. */
  public void closeComponents() {
    parts.cluster.stopProposing();
    parts.commands.close();
    parts.health.stopProbes();
    if (!awaitSuccessWithin(onNodeThread(parts.replication::close), FEED_CLOSE_TIMEOUT)) {
      log.warn("Replication of some records did not stop cleanly during shutdown.");
    }
    if (!awaitSuccessWithin(parts.health.closeTrackFile(), STEP_TIMEOUT)) {
      log.warn(
          "The track file could not be reset before shutdown, so keepalived may see an outdated"
              + " value.");
    }
    context.threads().close();
    parts.cluster.stopWatchingVip();
    if (!context.threads().persistence().awaitTermination(STEP_TIMEOUT)) {
      log.warn(
          "Releasing the data directory during shutdown although a write to it is still in"
              + " progress.");
    }
    context.directory().close();
  }

  private boolean awaitSuccessWithin(CompletableFuture<Void> done, Duration timeout) {
    try {
      context.runtime().await(done, timeout);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException | TimeoutException e) {
      return false;
    }
  }

  /** Starts a step. The future completes normally once the step's own future is done. */
  private CompletableFuture<Void> onNodeThread(Supplier<CompletableFuture<Void>> step) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    NodeLoop loop = context.loop();
    loop.execute(
        () -> {
          var unused = step.get().whenComplete((done, error) -> ended.complete(null));
        });
    return ended;
  }
}
