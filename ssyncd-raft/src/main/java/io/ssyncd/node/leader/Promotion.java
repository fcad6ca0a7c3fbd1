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
 * The state machine that takes a member from winning an election to replicating its local changes,
 * and back. See {@link NodeState} and docs/internals/design/leadership.md.
 *
 * <ul>
 *   <li>FOLLOWER to ELECTED: the member won an election and proposes its OPEN entry.
 *   <li>ELECTED to CAUGHT_UP: that entry is applied, and with it all earlier ones (Raft paper,
 *       sections 5.4.2 and 8). Its index is the epoch.
 *   <li>CAUGHT_UP to WRITING: immediately.
 *   <li>WRITING to VERIFIED: all sinks are written and the services are ready.
 *   <li>VERIFIED to INGESTING: there is a quorum and the VIP is on this host. After the deadline,
 *       WRITING also moves to INGESTING, for the written sinks only.
 *   <li>INGESTING back to VERIFIED or WRITING: the quorum or the VIP is lost.
 *   <li>Any leader state to DRAINING: leadership is lost, or another OPEN entry or a restore ends
 *       the epoch.
 *   <li>DRAINING to FOLLOWER: all writes have stopped. A member that still leads moves to ELECTED
 *       instead.
 * </ul>
 *
 * <p>Confined to the node thread, except for {@link #fence} and {@link #view}.
 */
public final class Promotion {
  private static final Logger log = LoggerFactory.getLogger(Promotion.class);

  /** The backoff for restarting a promotion is reset if the previous epoch lasted this long. */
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
   * @param aside whether this member must not lead, because it is a witness or in maintenance mode
   * @param parts creates the components of a leader term
   * @param changed called on the node thread when the state has changed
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

  /**
   * Returns the sources and sinks of the current term, or null unless the state is WRITING,
   * VERIFIED or INGESTING.
   */
  public @Nullable LeaderFeeds feeds() {
    return feeds;
  }

  /** Returns whether this member is the Raft leader. */
  public boolean leads() {
    return leads;
  }

  /**
   * Aborts the leader's writes immediately if its role or term has changed, without waiting for the
   * node thread. Thread-safe.
   */
  public void fence(Role role, long inTerm) {
    LeaderTerm now = leaderTerm;
    if (now != null && (role != Role.LEADER || now.term() != inTerm)) {
      now.end();
    }
  }

  /** Starts or ends a promotion after a change of this member's Raft role or term. */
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

  /**
   * Returns whether this member was elected but skipped the promotion, because it is a witness or
   * was in maintenance mode.
   */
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

  /**
   * Checks whether this leader's OPEN entry has been applied or superseded. Called after an OPEN
   * entry, a command or a snapshot is applied.
   */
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

  /**
   * Returns whether this leader's epoch is still current, with no later OPEN entry or snapshot
   * restore.
   */
  private boolean isNewest(long epoch) {
    return table.epoch() == epoch && config.name().equals(table.ingester());
  }

  /** Describes the event that ended this leader's epoch, for log messages. */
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
   * Ends the current epoch and, if this member still leads, starts a new promotion after a backoff.
   * Typical causes are an earlier leader's late OPEN entry or a gap in the batch sequence.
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

  /** Restarts the promotion after a batch of this leader's changes was rejected. */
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

  /**
   * Moves from DRAINING to FOLLOWER once all writes have stopped and no new promotion will start.
   */
  private void settle() {
    if (leaderTerm == null
        && state.now() == NodeState.DRAINING
        && drained
        && (!leads || gate.isClosed())) {
      to(NodeState.FOLLOWER, "This member has finished stepping down.");
    }
  }

  /**
   * Stops ingest permanently, so that the queued changes can be committed before {@link #close}.
   */
  public void quiet() {
    gate.close();
    advance();
  }

  /** Ends the current leader term and prevents further promotions. */
  public void close() {
    gate.close();
    end("the daemon is shutting down");
  }

  /**
   * Re-evaluates the quorum, the VIP and the deadline. Call periodically.
   *
   * @param here whether the VIP is on this host
   */
  public void tick(LogStatus status, boolean here) {
    if (leads && wasHandingOn() && !aside.getAsBoolean() && !gate.isClosed()) {
      show(
          NodeState
              .FOLLOWER); // Maintenance mode ended before another member took over, so start the
                          // promotion now.
      begin();
    }
    gate.look(status, here);
    advance();
  }

  /** Starts the writes that are due and performs any state transition whose conditions are met. */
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

  /**
   * Returns whether the cluster services are ready, and starts them on the first call. They start
   * in parallel with the sink writes, so that an unreachable Pound cannot block them.
   */
  private boolean areServicesReady(LeaderTerm now) {
    CompletableFuture<Void> begun = services;
    if (begun == null) {
      begun = parts.services(now);
      services = begun;
      var unused = begun.whenComplete((done, error) -> loop.execute(this::advance));
    }
    return begun.isDone();
  }

  /** Returns the current leader term, or null if no promotion is active. */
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
