package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteReport;
import io.ssyncd.node.WriteRequest;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles a balancer that holds the VIP while there is no quorum. It restores records from the
 * local replica, also after a failed write or a Pound restart. When the quorum returns and the VIP
 * is still here, the member requests leadership to replicate the sessions created meanwhile; the
 * newer record wins. No other member reports itself as ready until then.
 *
 * <p>A member that holds the VIP while the cluster is still empty is treated the same way. See
 * docs/internals/design/leadership.md. Confined to the node thread, except for the queries.
 */
public final class QuorumLossRecovery {
  private static final Set<Kind> ALL = EnumSet.allOf(Kind.class);

  /**
   * A quorum loss that is shorter than this many election timeouts is treated as a normal election
   * or network delay.
   */
  private static final int MIN_OUTAGE_ELECTION_TIMEOUTS = 4;

  /**
   * How long the member keeps requesting leadership after the quorum returns. It then logs an error
   * and gives up.
   */
  private static final Duration LEADERSHIP_REQUEST_TIMEOUT = Duration.ofMinutes(2);

  /**
   * The maximum backoff between attempts to restore the local replica, during which clients are
   * already arriving.
   */
  private static final Duration MAX_WRITE_RETRY_DELAY = Duration.ofSeconds(15);

  private static final Logger log = LoggerFactory.getLogger(QuorumLossRecovery.class);

  private final String self;
  private final Duration minOutage;
  private final Duration settleTime;
  private final Duration deadline;
  private final Duration pause;
  private final NodeLoop loop;
  private final LeadershipTransferCoordinator transfers;
  private final LocalFeedRegistry feeds;
  private final List<Kind> kinds;
  private final Function<WriteRequest, CompletableFuture<WriteReport>> write;
  private final Supplier<VipWatch> vip;
  private final ClusterContents contents;
  private final ClusterMemberView members;

  /**
   * Whether this member served clients while the cluster had no records. Reset once the member
   * leads.
   */
  private boolean servedBeforeCluster;

  /**
   * Whether this host may have been serving clients since before the cluster held any records.
   * Cleared permanently once this member replicates as the leader, sees another leader serve
   * clients, or finishes a recovery.
   */
  private boolean mayPredateCluster = true;

  private @Nullable Long quorumLostNanos;
  private @Nullable Long quorumRestoredNanos;
  private @Nullable Long ingestsSince;
  private @Nullable CompletableFuture<Void> merged;
  private long epoch;
  private volatile boolean servedWithoutQuorum;
  private volatile boolean leaderIsBetterPrepared;
  private int writesInFlight;
  private int tries;
  private long notBefore = System.nanoTime();
  private final Backoff retry;
  private volatile @Nullable Warning warning;

  /**
   * @param feeds this host's replicated farms and record kinds
   * @param write writes the local replica to Pound and the kernel
   * @param contents tells whether the cluster holds any records
   */
  public QuorumLossRecovery(
      NodeConfig config,
      NodeTuning tuning,
      NodeLoop loop,
      LeadershipTransferCoordinator transfers,
      LocalFeedRegistry feeds,
      Function<WriteRequest, CompletableFuture<WriteReport>> write,
      Supplier<VipWatch> vip,
      ClusterContents contents,
      ClusterMemberView members) {
    this.self = config.name();
    this.minOutage = config.log().electionTimeout().multipliedBy(MIN_OUTAGE_ELECTION_TIMEOUTS);
    this.settleTime = config.log().electionTimeout().multipliedBy(2);
    this.deadline = config.promotion().deadline();
    this.pause = tuning.transferPause();
    this.loop = loop;
    this.retry = new Backoff(tuning.transferPause(), MAX_WRITE_RETRY_DELAY);
    this.transfers = transfers;
    this.feeds = feeds;
    this.kinds = config.promotion().write();
    this.write = write;
    this.vip = vip;
    this.contents = contents;
    this.members = members;
  }

  public @Nullable Warning warning() {
    return warning;
  }

  /**
   * Returns whether this member served clients without a quorum and should become leader to
   * replicate those sessions. Returns false if the current leader is better prepared to serve
   * clients, because this member would then hand leadership straight back.
   */
  public boolean hasUncommittedChanges() {
    return servedWithoutQuorum && !leaderIsBetterPrepared;
  }

  /**
   * Detects that this member holds the VIP while the cluster is empty, so that only this host knows
   * its clients' sessions. Call before the member's status is first published.
   */
  public void detectServingWhileClusterIsEmpty() {
    if (!servedWithoutQuorum && mayPredateCluster && vip.get().holdsVip() && contents.isEmpty()) {
      servedWithoutQuorum = true;
      servedBeforeCluster = true;
      log.info(
          "This member receives client traffic, but the cluster holds no sessions yet. It will"
              + " request leadership to replicate its local sessions.");
    }
  }

  /**
   * Performs the next step of serving without a quorum, or of replicating the sessions from that
   * time. Call several times a second.
   *
   * @param leaderIsBetterPrepared whether another member leads and would lose fewer sessions than
   *     this one
   * @param replicaWritten whether the local replica has been written to Pound and the kernel
   * @param committed supplies a future that completes when all local changes queued so far are
   *     committed
   */
  public void tick(
      LogStatus status,
      PromotionState.View view,
      boolean leaderIsBetterPrepared,
      boolean replicaWritten,
      Supplier<CompletableFuture<Void>> committed) {
    long now = System.nanoTime();
    this.leaderIsBetterPrepared = leaderIsBetterPrepared;
    if (!view.leads()) {
      detectServingWhileClusterIsEmpty();
    }
    servedBeforeCluster &= !view.leads();
    mayPredateCluster =
        mayPredateCluster && view.state() != NodeState.INGESTING && !isOtherLeaderServing(status);
    if (servedBeforeCluster && contents.hasRecords()) {
      finishRecovery("the cluster already holds records");
    }
    if (!status.quorum()) {
      quorumRestoredNanos = null;
      resetLocalSessionCommitProgress();
      handleNoQuorum(replicaWritten, now);
    } else {
      quorumLostNanos = null;
      tries = 0;
      retry.reset();
      if (servedWithoutQuorum) {
        quorumRestoredNanos = quorumRestoredNanos == null ? Long.valueOf(now) : quorumRestoredNanos;
        if (areLocalSessionsCommitted(view, committed, now)) {
          finishRecovery("this member is the leader, and its local sessions are now replicated");
        } else {
          handleQuorumRestored(status, view.state(), now - quorumRestoredNanos);
        }
      }
    }
  }

  /**
   * Returns whether another member is the leader and receives the client traffic. In that case, a
   * VIP that arrives here later is the result of a failover, and does not mean that this host
   * served clients before the cluster was formed.
   */
  private boolean isOtherLeaderServing(LogStatus status) {
    String leader = status.leader();
    return leader != null && !vip.get().mayBeHere() && members.state(leader) == NodeState.INGESTING;
  }

  private void handleNoQuorum(boolean replicaWritten, long now) {
    quorumLostNanos = quorumLostNanos == null ? Long.valueOf(now) : quorumLostNanos;
    if (!vip.get().holdsVip()) {
      return;
    }
    if (!replicaWritten) {
      if (now - quorumLostNanos >= deadline.toNanos() && mayStartWrite(now)) {
        restoreFromLocalReplica(WriteRequest.ofLastKnown(ALL, null));
      }
    } else if (now - quorumLostNanos >= minOutage.toNanos()) {
      if (warning == null || servedBeforeCluster) {
        markServingWithoutQuorum();
      }
      if (mayStartWrite(now)) {
        writeOutdatedSinks();
      }
    }
  }

  private void markServingWithoutQuorum() {
    servedWithoutQuorum = true;
    // Clear the flag that ends the recovery as soon as the cluster holds records, because sessions
    // created without a quorum must be replicated in any case.
    servedBeforeCluster = false;
    warning =
        WarningCatalogue.SERVED_ALONE.with(
            "This member is serving clients without a quorum. New sessions will be replicated when"
                + " the quorum returns, if this member still receives the traffic.");
    log.warn(
        "This member is serving clients without a quorum. New sessions are not replicated until the"
            + " quorum returns.");
  }

  /**
   * Returns whether this leader has committed its local sessions. Waits two election timeouts after
   * ingest starts, so that the sources can report their existing records first.
   */
  private boolean areLocalSessionsCommitted(
      PromotionState.View view, Supplier<CompletableFuture<Void>> committed, long now) {
    boolean ingests = view.state() == NodeState.INGESTING;
    if (!ingests || view.epoch() != epoch) {
      resetLocalSessionCommitProgress();
      epoch = view.epoch();
    }
    if (!ingests) {
      return false;
    }
    ingestsSince = ingestsSince == null ? Long.valueOf(now) : ingestsSince;
    if (merged == null && now - ingestsSince >= settleTime.toNanos()) {
      merged = committed.get();
    }
    return merged != null && merged.isDone();
  }

  private void resetLocalSessionCommitProgress() {
    ingestsSince = null;
    merged = null;
  }

  private void handleQuorumRestored(
      LogStatus status, NodeState state, long quorumRestoredForNanos) {
    if (state == NodeState.INGESTING) {
      return;
    }
    if (!vip.get().mayBeHere()) {
      finishRecovery(
          "another host now receives the traffic, so the sessions created here without a quorum are"
              + " not replicated");
    } else if (quorumRestoredForNanos >= LEADERSHIP_REQUEST_TIMEOUT.toNanos()) {
      finishRecovery("this member did not become leader before the timeout");
      log.error(
          "Sessions that this member created without a quorum were not replicated, because it could"
              + " not become leader.");
    } else if (hasUncommittedChanges()
        && contents.isCaughtUp()
        && isLedByAnother(status)
        && quorumRestoredForNanos >= settleTime.toNanos()) {
      // After a partition, two hosts may hold the VIP. keepalived has had time to resolve that,
      // because the quorum has been back for the settle time.
      warning =
          WarningCatalogue.SERVED_ALONE.with(
              "This member served clients without a quorum. It is requesting leadership to"
                  + " replicate the sessions from that time.");
      transfers.requestLeadership(
          self, "this member received traffic while there was no quorum", pause);
    }
  }

  private boolean isLedByAnother(LogStatus status) {
    return status.leader() != null && !status.leader().equals(self);
  }

  private void finishRecovery(String why) {
    servedWithoutQuorum = false;
    servedBeforeCluster = false;
    mayPredateCluster = false;
    warning = null;
    log.info("This member has stopped requesting leadership: {}.", why);
  }

  private boolean mayStartWrite(long now) {
    return writesInFlight == 0 && now - notBefore >= 0;
  }

  /**
   * Writes only the sinks that need a write, because each write makes a serving Pound dump all its
   * sessions.
   */
  private void writeOutdatedSinks() {
    List<LocalFeed> lacking =
        feeds.open(kinds).stream().filter(local -> local.sink().needsWrite()).toList();
    for (LocalFeed local : lacking) {
      Kind kind = local.feed().kind();
      Scope scope = kind.isProxy() ? new Scope(kind, local.feed().name()) : null;
      restoreFromLocalReplica(WriteRequest.ofLastKnown(EnumSet.of(kind), scope));
    }
  }

  private void restoreFromLocalReplica(WriteRequest request) {
    writesInFlight++;
    if (tries++ == 0) {
      log.warn(
          "There is no quorum, but this member receives traffic. Restoring records from the local"
              + " replica.");
    }
    var unused =
        write
            .apply(request)
            .whenComplete((report, error) -> loop.execute(() -> onWriteEnded(report, error)));
  }

  private void onWriteEnded(@Nullable WriteReport report, @Nullable Throwable error) {
    writesInFlight--;
    boolean failed = report == null || !report.errors().isEmpty();
    if (!failed && writesInFlight == 0) {
      retry.reset();
    }
    notBefore = System.nanoTime() + retry.next().toNanos();
    if (report == null) {
      log.error(
          "An internal error prevented the restore of records from the local replica.", error);
    } else if (tries == 1 || !failed) {
      log.warn(
          "The restore from the local replica ended with result {}. Errors: {}",
          report.result(),
          report.errors());
    } else {
      log.debug(
          "The restore from the local replica ended with result {}. Errors: {}",
          report.result(),
          report.errors());
    }
  }
}
