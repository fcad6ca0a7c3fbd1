package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.partition.impl.RaftServerCommunicator;
import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.utils.concurrent.Scheduled;
import io.atomix.utils.concurrent.ThreadModel;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.OwnFiles;
import io.ssyncd.log.atomix.disk.Ledgers;
import io.ssyncd.log.atomix.net.Transport;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An Atomix Raft server, assembled from Atomix's internal classes. The public builder is
 * unsuitable, because its server waits for other members at startup and cannot be stopped until it
 * has found them.
 *
 * <p>All server state is confined to the Raft thread. {@link #view()} returns an immutable copy for
 * other threads.
 */
final class Embedding {
  private static final Logger log = LoggerFactory.getLogger(Embedding.class);

  private static final int SERVICE_THREADS = 2;
  private static final Duration TAKEOVER_MEMORY = Duration.ofSeconds(7);
  private static final Duration OBSERVE = Duration.ofMillis(50);

  private final ServerContext context;
  private final Ledgers ledgers;
  private final GuardedLogWriter.Guards guards;
  private final ServerThread thread;
  private final SnapshotTaker snapshots;
  private final Place place;
  private final Standing standing;
  private final Reconfiguration reconfiguration;
  private final MemberChanges changes;
  private final Consumer<View> onView;
  private final String name;
  private final ServerView server;
  private final TickParts parts;
  private volatile View view = View.NONE;
  private volatile boolean began;
  private volatile long observedNanos;
  private volatile long askedToLeadNanos = System.nanoTime() - TAKEOVER_MEMORY.toNanos();

  /** Accessed only on the Raft thread. */
  private boolean closed;

  private @Nullable Scheduled observer;

  /**
   * The collaborators of the Raft server.
   *
   * @param heard records the last Raft contact with each member
   * @param inReach whether a member responds to probes, which bypass the Raft log
   * @param line proposes an operation from this member
   * @param onView called on the Raft thread when the role, leader or term changes
   */
  record Surroundings(
      Transport transport,
      TableType type,
      LocalServer local,
      Membership membership,
      HeardTimes heard,
      Ledgers ledgers,
      GuardedLogWriter.Guards guards,
      Predicate<String> inReach,
      Function<Operation, CompletableFuture<Answer.Done>> line,
      Consumer<View> onView) {}

  /**
   * Opens the log files without contacting any other member.
   *
   * @throws RuntimeException if Atomix cannot read the files
   */
  Embedding(LogConfig config, AtomixTuning tuning, Surroundings around) {
    LogFiles files = new LogFiles(config);
    name = config.member();
    Membership membership = around.membership();
    onView = around.onView();
    ledgers = around.ledgers();
    guards = around.guards();
    LostLogGuard lostLog = new LostLogGuard(config);
    GuardedProtocol protocol =
        new GuardedProtocol(
            new RaftServerCommunicator(
                LogFiles.PREFIX,
                WireFormat.serializer(),
                new RaftMessaging(
                    around.transport(),
                    RequestTimeout.forElectionTimeout(config.electionTimeout()))),
            around.local(),
            around.heard(),
            around.guards().syncer());
    context =
        new ServerContext(
            config.member(),
            MemberId.from(config.member()),
            membership,
            protocol,
            files.storage(tuning.segmentBytes()),
            around.type(),
            ThreadModel.SHARED_THREAD_POOL.factory(
                "raft-service-" + config.member() + "-%d", SERVICE_THREADS, log),
            around.ledgers().votes(),
            around.guards());
    OwnFiles.close(
        config
            .directory()); // Atomix creates its files with permissions that let other users read
                           // them.
    context.setElectionTimeout(config.electionTimeout());
    context.setHeartbeatInterval(config.heartbeat());
    context.setSessionTimeout(tuning.sessionTimeout());
    thread = new ServerThread(context);
    Configurations configurations = new Configurations(config, context);
    CommitNews news = new CommitNews(context, protocol::tell);
    standing =
        new Standing(
            context, configurations, lostLog, () -> !membership.inside(), news, around.heard());
    protocol.serve(standing);
    context.onCommitted(news::committed);
    place =
        new Place(context, thread, configurations, lostLog, standing, membership, this::observe);
    reconfiguration =
        new Reconfiguration(
            config, context, membership, around.local(), around.heard(), around.line());
    changes = new MemberChanges(config, membership, reconfiguration, around.heard());
    snapshots =
        new SnapshotTaker(
            context, around.type().replica(), files, tuning.compactBytes(), guards.halt());
    server = new ServerView(context, () -> began && !place.formed(), snapshots::ownIndex);
    ReplacedReaders readers = new ReplacedReaders(context);
    Liveness liveness =
        new Liveness(
            context,
            around.heard(),
            around.inReach(),
            () -> standing.mayStand() && around.transport().outside() == null);
    CommitCheck commits = new CommitCheck(context, around.heard(), standing.appends());
    CheckQuorum quorum =
        new CheckQuorum(
            context,
            () -> around.heard().majorityWithin(server.voters(), name, config.electionTimeout()),
            System.nanoTime());
    parts =
        new TickParts(guards.counters().failedTicks)
            .add("check the commit index", commits::tick)
            .add("update the cluster view", this::observe)
            .add("check that a leader exists", liveness::tick)
            .add("check the leader's quorum", () -> quorum.tick(System.nanoTime()))
            .add("update the log readers", readers::tick)
            .add("advance the leader's log reader", () -> LeaderLogReader.advance(context))
            .add("take snapshots", snapshots::tick)
            .add("apply membership changes", reconfiguration::tick)
            .add("record acknowledged entries", this::note);
  }

  /**
   * Starts the periodic tasks. If this member has already joined a cluster, it also starts taking
   * part in Raft.
   */
  void start(Duration timeout) throws TimeoutException {
    context.addRoleChangeListener(role -> observe());
    context.getCluster().addLeaderElectionListener(member -> observe());
    thread.run(
        () -> {
          // Restore the latest term in which this member voted or acknowledged entries, even if
          // Atomix's metadata file was lost (Raft paper, Figure 2).
          context.setTerm(ledgers.term());
          observedNanos = System.nanoTime();
          began = true;
          if (place.formed()) {
            context.transition(context.getCluster().getMember().getType());
          }
          observer = context.getThreadContext().schedule(OBSERVE, OBSERVE, parts::run);
          observe();
        },
        timeout);
  }

  Place place() {
    return place;
  }

  /**
   * Returns the validator for membership changes, which must be called through {@link #onServer}.
   */
  MemberChanges changes() {
    return changes;
  }

  /** Proposes a membership change, and completes when the change is committed. */
  CompletableFuture<Void> propose(RosterChange change) {
    return reconfiguration.propose(change);
  }

  /**
   * Runs a task that reads the log on the Raft thread, where no segment can be closed concurrently.
   *
   * @return the task's result; fails with {@link LogUnavailableException} if the log is closed
   */
  <T> CompletableFuture<T> onLog(Function<RaftLog, T> task) {
    return standing
        .onServer(() -> closed ? Optional.<T>empty() : Optional.of(task.apply(context.getLog())))
        .thenCompose(
            done ->
                done.map(CompletableFuture::completedFuture)
                    .orElseGet(
                        () ->
                            CompletableFuture.failedFuture(
                                new LogUnavailableException("the Raft log is closed"))));
  }

  /** Runs a task on the Raft thread. A null result becomes an empty optional. */
  <T> CompletableFuture<Optional<T>> onServer(Supplier<@Nullable T> task) {
    return standing.onServer(() -> Optional.ofNullable(task.get()));
  }

  private void note() {
    try {
      guards.ledger().note();
    } catch (IOException e) {
      throw guards.halt().now("cannot record the last acknowledged log entry on disk: " + e, e);
    }
  }

  private void observe() {
    observedNanos = System.nanoTime();
    View now = server.look();
    if (!now.equals(view)) {
      view = now;
      onView.accept(now);
    }
  }

  View view() {
    return view;
  }

  /**
   * Returns the time since the Raft thread last refreshed the server's state, or zero if the server
   * is not running.
   */
  Duration stalled() {
    return began ? Duration.ofNanos(System.nanoTime() - observedNanos) : Duration.ZERO;
  }

  long commitIndex() {
    return context.getCommitIndex();
  }

  /**
   * Returns the log index up to which the replicated state is complete, see {@link
   * ServerView#appliedIndex}.
   */
  long appliedIndex(long tableIndex) {
    return server.appliedIndex(tableIndex);
  }

  /** Returns the names of the voting members. */
  List<String> voters() {
    return server.voters();
  }

  /**
   * Asks the current leader to step down and stands for election, see {@link LeadershipTakeover}.
   */
  CompletableFuture<Void> lead() {
    askedToLeadNanos = System.nanoTime();
    return context.getCluster().getMember().getType() == RaftMember.Type.ACTIVE
        ? new LeadershipTakeover(context).lead()
        : CompletableFuture.failedFuture(
            new IllegalStateException("this member is not a voter yet"));
  }

  /**
   * Returns whether {@link #lead} was called recently enough to have caused the latest election.
   */
  boolean wasAskedToLead() {
    return System.nanoTime() - askedToLeadNanos < TAKEOVER_MEMORY.toNanos();
  }

  /** Requests a snapshot regardless of the log's size, see {@link SnapshotTaker#now}. */
  CompletableFuture<Void> snapshot(Runnable nudge) {
    return snapshots.now(nudge);
  }

  /**
   * Stops the server and closes its files. A failed shutdown step is logged, and the remaining
   * steps still run.
   */
  void stop(Duration timeout) {
    Ending ending = new Ending("the Raft server of " + name);
    onItsThread(
        ending,
        () ->
            closeFiles(
                ending
                    .step("the periodic tasks", this::endTicking)
                    .step("the Raft role", () -> context.transition(RaftServer.Role.INACTIVE))),
        timeout);
    ending.step("the cluster view", () -> onView.accept(view)).done();
  }

  /** Closes the files immediately, without an orderly transition to the inactive Raft role. */
  void abort(Duration timeout) {
    Ending ending = new Ending("the Raft server of " + name);
    onItsThread(ending, () -> closeFiles(ending), timeout);
    ending.done();
  }

  private void onItsThread(Ending ending, Runnable end, Duration timeout) {
    ending.step(
        "the Raft thread",
        () -> {
          try {
            thread.run(end, timeout);
          } catch (TimeoutException e) {
            log.warn("The Raft server's thread did not stop within {} ms.", timeout.toMillis());
          }
        });
    snapshots.end();
    view = View.NONE;
  }

  private void endTicking() {
    began = false;
    if (observer != null) {
      observer.cancel();
    }
  }

  /**
   * Must run on the Raft thread, because closing unmaps the log segments and a concurrent read
   * would crash the process.
   */
  private void closeFiles(Ending ending) {
    closed = true;
    ending
        .step("the Raft membership", context.getCluster()::close)
        .step("the Raft files", context::close)
        .step("the log segment preallocator", guards.runway()::close);
  }
}
