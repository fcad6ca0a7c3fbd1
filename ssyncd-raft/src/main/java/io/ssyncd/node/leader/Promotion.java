package io.ssyncd.node.leader;

import io.ssyncd.log.Entry;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Role;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.table.SessionTable;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * From winning an election to ingesting, and back: the state machine of {@link NodeState}. See
 * docs/internals/design/leadership.md for why it is as it is.
 *
 * <pre>
 * FOLLOWER -> ELECTED       this node was elected; its OPEN is proposed until it is applied
 * ELECTED -> CAUGHT_UP      it is applied, and so is everything before it; its index is the epoch
 * CAUGHT_UP -> WRITING      at once
 * WRITING -> VERIFIED       every sink was written, and the services are ready
 * VERIFIED -> INGESTING     a majority answers, and the address is here
 * WRITING -> INGESTING      the same, and the deadline has passed: those that were written
 * INGESTING -> VERIFIED     one of these no longer; or -> WRITING, if not every sink was written
 * any -> DRAINING           leadership was lost, or another OPEN took the place of this one's, or a
 *                           restore ended its epoch
 * DRAINING -> FOLLOWER      no sink is written any more; or -> ELECTED, if this node leads (again)
 * </pre>
 *
 * <p>All of it runs on the node's thread, but for {@link #fence} and {@link #view}.
 */
public final class Promotion {
  private static final Logger log = LoggerFactory.getLogger(Promotion.class);

  /** An epoch that lasted so long was no flapping. */
  private static final Duration CALM = Duration.ofSeconds(30);

  private final NodeConfig config;
  private final NodeLoop loop;
  private final Proposer proposer;
  private final SessionTable table;
  private final PromotionState state;
  private final PromotionParts parts;
  private final IngestGate gate;
  private final Backoff reopening;
  private final BooleanSupplier aside;

  private volatile @Nullable LeaderTerm leaderTerm;
  private @Nullable LeaderFeeds feeds;
  private @Nullable CompletableFuture<Void> services;
  private boolean leads;
  private long term;
  private boolean drained = true;
  private boolean verified;

  /**
   * @param aside whether this node is to lead nobody: a witness, or one that is out of service
   * @param parts makes what a term needs
   * @param changed called on the node's thread when the state has changed
   */
  public Promotion(
      NodeConfig config,
      NodeTuning tuning,
      NodeLoop loop,
      Proposer proposer,
      SessionTable table,
      BooleanSupplier aside,
      PromotionParts parts,
      Runnable changed) {
    this.config = config;
    this.loop = loop;
    this.proposer = proposer;
    this.table = table;
    this.state = new PromotionState(changed);
    this.gate = new IngestGate(config.promotion().deadline());
    this.aside = aside;
    this.parts = parts;
    this.reopening = new Backoff(tuning.sinkRetry(), tuning.sinkRetryMost());
  }

  public PromotionState.View view() {
    return state.view();
  }

  /** The sources and sinks of the present term; null outside WRITING to INGESTING. */
  public @Nullable LeaderFeeds feeds() {
    return feeds;
  }

  /** Whether this node leads in this term. */
  public boolean leads() {
    return leads;
  }

  /**
   * The log says that this node no longer leads: whatever is done in the name of its term stops,
   * before the node's thread has come to hear of it. From any thread.
   */
  public void fence(Role role, long inTerm) {
    LeaderTerm now = leaderTerm;
    if (now != null && (role != Role.LEADER || now.term() != inTerm)) {
      now.end();
    }
  }

  /** This node's role changed. */
  public void role(Role role, long inTerm) {
    boolean now = role == Role.LEADER;
    if (leaderTerm != null && (!now || inTerm != term)) {
      end("its leadership of term " + term + " has ended");
    }
    boolean news = now && (!leads || inTerm != term);
    leads = now;
    term = inTerm;
    if (news && !gate.isClosed()) {
      begin();
    } else if (!now && view().leads()) {
      show(wasHandingOn() ? NodeState.FOLLOWER : state.now());
      settle();
    }
  }

  /** Whether it was elected and has opened no epoch, for it is to lead nobody. */
  private boolean wasHandingOn() {
    return leaderTerm == null && state.now() == NodeState.ELECTED;
  }

  private void begin() {
    if (aside.getAsBoolean()) {
      log.info(
          "This member was elected in term {}, but is a witness or in maintenance mode. It will"
              + " hand leadership over.",
          term);
      show(NodeState.ELECTED);
      parts.handOn();
      return;
    }
    LeaderTerm now =
        new LeaderTerm(term, System.nanoTime() + config.log().electionTimeout().toNanos());
    leaderTerm = now;
    gate.begin();
    verified = false;
    to(NodeState.ELECTED, "Starting the promotion of this member to leader for term " + term + ".");
    byte[] open = EntryCodec.encode(new Entry.Open(config.name(), now.request()));
    var unused =
        proposer
            .proposeWhile(
                () -> waitsForOpen(now), "The first log entry of term " + now.term(), open)
            .whenComplete((done, error) -> loop.execute(() -> proposed(now, error)));
  }

  private void proposed(LeaderTerm which, @Nullable Throwable error) {
    if (error == null) {
      tableChanged();
    } else if (waitsForOpen(which)) {
      log.error(
          "Internal error: the first log entry of term {} could not be committed.",
          which.term(),
          error);
      superseded("the first log entry of the term could not be committed");
    }
  }

  private boolean waitsForOpen(LeaderTerm which) {
    return which == leaderTerm && !which.isOver() && state.now() == NodeState.ELECTED;
  }

  /** An OPEN was applied, or the table was replaced: is the newest one ours? */
  public void tableChanged() {
    LeaderTerm now = leaderTerm;
    if (now == null || now.isOver()) {
      return;
    }
    if (waitsForOpen(now)) {
      OptionalLong index = table.appliedAt(now.request());
      if (index.isPresent()) {
        if (isNewest(index.getAsLong())) {
          open(now, index.getAsLong());
        } else {
          superseded(newest() + " superseded this member's promotion");
        }
      }
    } else if (now.epoch() != 0 && !isNewest(now.epoch())) {
      superseded(newest() + " superseded this member's epoch " + now.epoch());
    }
  }

  /** Whether no OPEN came after that of this node's epoch, and no table took its place. */
  private boolean isNewest(long epoch) {
    return table.epoch() == epoch && config.name().equals(table.ingester());
  }

  /** What came after it, in words. */
  private String newest() {
    String ingester = table.ingester();
    return ingester == null ? "a snapshot restore" : "a promotion of " + ingester;
  }

  private void open(LeaderTerm now, long index) {
    now.opened(index);
    to(NodeState.CAUGHT_UP, "This member has applied the Raft log up to entry " + index + ".");
    feeds = parts.feeds(now, this);
    to(NodeState.WRITING, "Restoring the replicated records to Pound and the kernel on this host.");
    advance();
  }

  /**
   * Batches of this epoch are refused from now on, though this node may lead: a late OPEN of an
   * earlier leader does that, or a gap, which would be a bug. A new epoch begins all over.
   */
  void superseded(String why) {
    if (leaderTerm == null) {
      return;
    }
    long electedAt = leaderTerm.electedNanos();
    end(why);
    if (!leads || gate.isClosed()) {
      return;
    }
    if (System.nanoTime() - electedAt > CALM.toNanos()) {
      reopening.reset();
    }
    long inTerm = term;
    loop.schedule(
        reopening.next(),
        () -> {
          if (leads && term == inTerm && leaderTerm == null && !gate.isClosed()) {
            begin();
          }
        });
  }

  /** Told by the log's refusal of a batch. */
  void broken(LeaderTerm which, String why) {
    if (which == leaderTerm) {
      log.warn(
          "This leader can no longer replicate its changes (epoch {}), so it starts over as if"
              + " newly elected. Cause: {}.",
          which.epoch(),
          why);
      superseded(why);
    }
  }

  private void end(String why) {
    LeaderTerm now = leaderTerm;
    LeaderFeeds sinks = feeds;
    if (now == null) {
      return;
    }
    now.end();
    leaderTerm = null;
    feeds = null;
    services = null;
    drained = false;
    to(NodeState.DRAINING, "This member stops replicating its local changes, because " + why + ".");
    CompletableFuture<Void> stopped =
        sinks == null ? CompletableFuture.completedFuture(null) : sinks.end();
    var unused =
        stopped.whenComplete(
            (done, error) ->
                loop.execute(
                    () -> {
                      drained = true;
                      settle();
                    }));
  }

  /** Drained, and not to begin again. */
  private void settle() {
    if (leaderTerm == null
        && state.now() == NodeState.DRAINING
        && drained
        && (!leads || gate.isClosed())) {
      to(NodeState.FOLLOWER, "This member has finished stepping down.");
    }
  }

  /** Silences the sources, for what they have said to be committed before {@link #close}. */
  public void quiet() {
    gate.close();
    advance();
  }

  /** Ends the term and begins none any more. */
  public void close() {
    gate.close();
    end("the daemon is shutting down");
  }

  /**
   * Looks at everything that changes with time.
   *
   * @param here whether the address that traffic comes to is on this host
   */
  public void tick(LogStatus status, boolean here) {
    if (leads && wasHandingOn() && !aside.getAsBoolean() && !gate.isClosed()) {
      show(NodeState.FOLLOWER); // back in service, and nobody took the lead
      begin();
    }
    gate.look(status, here);
    advance();
  }

  /** Makes the steps that are due. */
  public void advance() {
    LeaderFeeds sinks = feeds;
    LeaderTerm now = leaderTerm;
    if (sinks == null || now == null || now.isOver()) {
      return;
    }
    sinks.writeWhatIsDue();
    if (!verified && areServicesReady(now) && sinks.allWritten()) {
      verified = true;
      String outcome = outcome(sinks.countNotRestored());
      if (state.now() == NodeState.WRITING) {
        to(NodeState.VERIFIED, outcome);
      } else {
        log.info("{}", outcome);
        show(state.now());
      }
    }
    boolean mayIngest = gate.isOpen(now, verified);
    sinks.ingest(mayIngest);
    NodeState rest = verified ? NodeState.VERIFIED : NodeState.WRITING;
    boolean ingests = mayIngest && (verified || sinks.anyIngesting());
    NodeState next = ingests ? NodeState.INGESTING : rest;
    if (next != state.now()) {
      to(
          next,
          ingests
              ? "This leader is now replicating its local changes."
              : "This leader has paused the replication of its local changes, because "
                  + gate.whyNot()
                  + ".");
    }
  }

  private static String outcome(long notRestored) {
    return notRestored == 0
        ? "The promotion is complete."
        : "The promotion has ended, but "
            + notRestored
            + (notRestored == 1 ? " record" : " records")
            + " could not be restored on this host.";
  }

  /** They begin with the sinks: a Pound that is never written must not keep them from it. */
  private boolean areServicesReady(LeaderTerm now) {
    CompletableFuture<Void> begun = services;
    if (begun == null) {
      begun = parts.services(now);
      services = begun;
      var unused = begun.whenComplete((done, error) -> loop.execute(this::advance));
    }
    return begun.isDone();
  }

  /** The present term, for its lease; null if there is none. */
  public @Nullable LeaderTerm leaderTerm() {
    return leaderTerm;
  }

  private void to(NodeState next, String why) {
    state.to(next, why, facts());
  }

  private void show(NodeState next) {
    state.show(next, facts());
  }

  private PromotionState.Facts facts() {
    return new PromotionState.Facts(leads, leaderTerm, verified);
  }
}
