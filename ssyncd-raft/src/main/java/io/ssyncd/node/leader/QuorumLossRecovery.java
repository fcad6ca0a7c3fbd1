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
 * What a balancer does that serves while no majority is in reach, where it is known by the address
 * or by keepalived that traffic comes to it. Traffic that comes to it finds what this node knew
 * last, also when a Pound could not be written at first, or is started anew. What its Pound and its
 * kernel learn meanwhile, which nobody commits, is brought to the cluster when a majority is back:
 * the node asks for leadership if traffic still comes to it, and merges what it learned as every
 * leader does: the newer record wins. Until then no other is ready. One that has the address while
 * the cluster holds nothing served alone as well: before there was a cluster. See
 * docs/internals/design/leadership.md.
 *
 * <p>On the node's thread, but for what is only asked.
 */
public final class QuorumLossRecovery {
  private static final Set<Kind> ALL = EnumSet.allOf(Kind.class);

  /** A majority that is missing for less is an election, or a word that came late. */
  private static final int ELECTIONS = 4;

  /** Afterwards an operator has to look. */
  private static final Duration GIVE_UP = Duration.ofMinutes(2);

  /** The longest pause between two tries to write what is known: traffic comes here meanwhile. */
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

  /** Whether it served before the cluster held anything; over once this node has led. */
  private boolean first;

  /** Whether that may still turn out: said once, for what it learns later it tells as it leads. */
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
   * Has not served.
   *
   * @param feeds those of this host
   * @param write writes what this node holds
   * @param contents what this node knows of the cluster's table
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
   * Whether this node served alone and may know what the cluster does not. Nobody waits for one
   * that would hand leadership back at once, as its Pound is deaf or dead.
   */
  public boolean hasUncommittedChanges() {
    return served && !ledByBetter;
  }

  /**
   * Looks whether traffic comes here and the cluster holds nothing: then this host alone knows its
   * clients. To be called before anybody is told how this node stands.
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
   * To be called some times a second.
   *
   * @param ledByBetter whether another member leads that hears more Pounds than this one
   * @param wrote whether this node's sinks hold what it knows
   * @param committed done when all that the sources have said by now is committed; asked while they
   *     speak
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
    first = false; // what it learns by now is news to the cluster, whatever that holds
    warning =
        WarningCatalogue.SERVED_ALONE.with(
            "This member is serving clients without a quorum. New sessions will be replicated when"
                + " the quorum returns, if this member still receives the traffic.");
    log.warn(
        "This member is serving clients without a quorum. New sessions are not replicated until the"
            + " quorum returns.");
  }

  /** A source begins with all that its process holds; one that has just begun has not said it. */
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
      // Two that were apart may both hold the address; one of them has let go of it by now.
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
   * One after another, and none that has what it is to have: each write asks its Pound for all that
   * it holds, which is no small thing for one that serves.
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
