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
import io.ssyncd.node.feed.Feeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.members.Members;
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
  private static final int ELECTIONS = 4;

  /**
   * How long the member keeps requesting leadership after the quorum returns. It then logs an error
   * and gives up.
   */
  private static final Duration GIVE_UP = Duration.ofMinutes(2);

  /**
   * The maximum backoff between attempts to restore the local replica, during which clients are
   * already arriving.
   */
  private static final Duration MOST_PAUSE = Duration.ofSeconds(15);

  private static final Logger log = LoggerFactory.getLogger(QuorumLossRecovery.class);

  private final String self;
  private final Duration least;
  private final Duration linger;
  private final Duration deadline;
  private final Duration pause;
  private final NodeLoop loop;
  private final Transfers transfers;
  private final Feeds feeds;
  private final List<Kind> kinds;
  private final Function<WriteRequest, CompletableFuture<WriteReport>> write;
  private final Supplier<VipWatch> vip;
  private final ClusterContents contents;
  private final Members members;

  /**
   * Whether this member served clients while the cluster had no records. Reset once the member
   * leads.
   */
  private boolean first;

  /**
   * Whether this member may still turn out to have clients from before the cluster existed. Never
   * becomes true again once reset.
   */
  private boolean mayBeFirst = true;

  private @Nullable Long aloneSince;
  private @Nullable Long backSince;
  private @Nullable Long ingestsSince;
  private @Nullable CompletableFuture<Void> merged;
  private long epoch;
  private volatile boolean served;
  private volatile boolean ledByBetter;
  private int underWay;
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
      Transfers transfers,
      Feeds feeds,
      Function<WriteRequest, CompletableFuture<WriteReport>> write,
      Supplier<VipWatch> vip,
      ClusterContents contents,
      Members members) {
    this.self = config.name();
    this.least = config.log().electionTimeout().multipliedBy(ELECTIONS);
    this.linger = config.log().electionTimeout().multipliedBy(2);
    this.deadline = config.promotion().deadline();
    this.pause = tuning.transferPause();
    this.loop = loop;
    this.retry = new Backoff(tuning.transferPause(), MOST_PAUSE);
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
   * Returns whether this member served without a quorum and may have unreplicated sessions. Returns
   * false if the current leader is better prepared, because this member would hand leadership
   * straight back.
   */
  public boolean hasUncommittedChanges() {
    return served && !ledByBetter;
  }

  /**
   * Detects that this member holds the VIP while the cluster is empty, so that only this host knows
   * its clients' sessions. Call before the member's status is first published.
   */
  public void lookWhetherFirst() {
    if (!served && mayBeFirst && vip.get().holds() && contents.isNothing()) {
      served = true;
      first = true;
      log.info(
          "This member receives client traffic, but the cluster holds no sessions yet. It will"
              + " request leadership to replicate its local sessions.");
    }
  }

  /**
   * Advances the recovery. Call several times a second.
   *
   * @param ledByBetter whether another member leads and would lose fewer sessions than this one
   * @param wrote whether the local replica has been written to Pound and the kernel
   * @param committed supplies a future that completes when all changes ingested so far are
   *     committed
   */
  public void tick(
      LogStatus status,
      PromotionState.View view,
      boolean ledByBetter,
      boolean wrote,
      Supplier<CompletableFuture<Void>> committed) {
    long now = System.nanoTime();
    this.ledByBetter = ledByBetter;
    if (!view.leads()) {
      lookWhetherFirst();
    }
    first &= !view.leads();
    mayBeFirst = mayBeFirst && view.state() != NodeState.INGESTING && !leaderServes(status);
    if (first && contents.isSomething()) {
      settled("the cluster already holds records");
    }
    if (!status.quorum()) {
      backSince = null;
      notMerged();
      alone(wrote, now);
    } else {
      aloneSince = null;
      tries = 0;
      retry.reset();
      if (served) {
        backSince = backSince == null ? Long.valueOf(now) : backSince;
        if (isMerged(view, committed, now)) {
          settled("this member is the leader, and its local sessions are now replicated");
        } else {
          back(status, view.state(), now - backSince);
        }
      }
    }
  }

  /**
   * Whether another member leads and receives the traffic. A VIP that arrives here later is in
   * transit or has failed over, so this host has no clients from before the cluster existed.
   */
  private boolean leaderServes(LogStatus status) {
    String leader = status.leader();
    return leader != null && !vip.get().here() && members.state(leader) == NodeState.INGESTING;
  }

  private void alone(boolean wrote, long now) {
    aloneSince = aloneSince == null ? Long.valueOf(now) : aloneSince;
    if (!vip.get().holds()) {
      return;
    }
    if (!wrote) {
      if (now - aloneSince >= deadline.toNanos() && mayTry(now)) {
        writeLastKnown(WriteRequest.ofLastKnown(ALL, null));
      }
    } else if (now - aloneSince >= least.toNanos()) {
      if (warning == null || first) {
        serves();
      }
      if (mayTry(now)) {
        writeWhatIsLacking();
      }
    }
  }

  private void serves() {
    served = true;
    first =
        false; // Sessions created from now on are unreplicated, even if the cluster already holds
               // records.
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
  private boolean isMerged(
      PromotionState.View view, Supplier<CompletableFuture<Void>> committed, long now) {
    boolean ingests = view.state() == NodeState.INGESTING;
    if (!ingests || view.epoch() != epoch) {
      notMerged();
      epoch = view.epoch();
    }
    if (!ingests) {
      return false;
    }
    ingestsSince = ingestsSince == null ? Long.valueOf(now) : ingestsSince;
    if (merged == null && now - ingestsSince >= linger.toNanos()) {
      merged = committed.get();
    }
    return merged != null && merged.isDone();
  }

  private void notMerged() {
    ingestsSince = null;
    merged = null;
  }

  private void back(LogStatus status, NodeState state, long backFor) {
    if (state == NodeState.INGESTING) {
      return;
    }
    if (!vip.get().here()) {
      settled(
          "another host now receives the traffic, so the sessions created here without a quorum are"
              + " not replicated");
    } else if (backFor >= GIVE_UP.toNanos()) {
      settled("this member did not become leader before the timeout");
      log.error(
          "Sessions that this member created without a quorum were not replicated, because it could"
              + " not become leader.");
    } else if (hasUncommittedChanges()
        && contents.isKnown()
        && isLedByAnother(status)
        && backFor >= linger.toNanos()) {
      // After a partition, two hosts may hold the VIP. The delay above has given keepalived time to
      // resolve that.
      warning =
          WarningCatalogue.SERVED_ALONE.with(
              "This member served clients without a quorum. It is requesting leadership to"
                  + " replicate the sessions from that time.");
      transfers.ask(self, "this member received traffic while there was no quorum", pause);
    }
  }

  private boolean isLedByAnother(LogStatus status) {
    return status.leader() != null && !status.leader().equals(self);
  }

  private void settled(String why) {
    served = false;
    first = false;
    mayBeFirst = false;
    warning = null;
    log.info("This member has stopped requesting leadership: {}.", why);
  }

  private boolean mayTry(long now) {
    return underWay == 0 && now - notBefore >= 0;
  }

  /**
   * Writes only the sinks that need a write, because each write makes a serving Pound dump all its
   * sessions.
   */
  private void writeWhatIsLacking() {
    List<LocalFeed> lacking =
        feeds.open(kinds).stream().filter(local -> local.sink().needsWrite()).toList();
    for (LocalFeed local : lacking) {
      Kind kind = local.feed().kind();
      Scope scope = kind.isProxy() ? new Scope(kind, local.feed().name()) : null;
      writeLastKnown(WriteRequest.ofLastKnown(EnumSet.of(kind), scope));
    }
  }

  private void writeLastKnown(WriteRequest request) {
    underWay++;
    if (tries++ == 0) {
      log.warn(
          "There is no quorum, but this member receives traffic. Restoring records from the local"
              + " replica.");
    }
    var unused =
        write
            .apply(request)
            .whenComplete((report, error) -> loop.execute(() -> wrote(report, error)));
  }

  private void wrote(@Nullable WriteReport report, @Nullable Throwable error) {
    underWay--;
    boolean failed = report == null || !report.errors().isEmpty();
    if (!failed && underWay == 0) {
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
