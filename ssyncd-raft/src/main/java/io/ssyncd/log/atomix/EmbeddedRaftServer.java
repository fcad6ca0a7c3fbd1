package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.partition.impl.RaftServerCommunicator;
import io.atomix.protocols.raft.protocol.RaftServerProtocol;
import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.utils.concurrent.ThreadModel;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.PeriodicRaftTasks;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.base.RaftRequestTimeout;
import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.base.ShutdownSequence;
import io.ssyncd.log.atomix.catchup.FollowerCatchUp;
import io.ssyncd.log.atomix.catchup.SnapshotReceiver;
import io.ssyncd.log.atomix.client.PendingOperation;
import io.ssyncd.log.atomix.codec.WireFormat;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.guard.LeaderHeartbeats;
import io.ssyncd.log.atomix.guard.SafetyEnforcingRaftProtocol;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.server.ClusterJoiner;
import io.ssyncd.log.atomix.server.LeadershipTransferRequester;
import io.ssyncd.log.atomix.server.RaftConfigurationReconciler;
import io.ssyncd.log.atomix.server.RaftMessaging;
import io.ssyncd.log.atomix.server.ServerContext;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.atomix.storage.CommittedStateRecovery;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import io.ssyncd.log.atomix.storage.DurabilityTrackingLogWriter;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.SnapshotTaker;
import io.ssyncd.log.concurrent.AdaptiveTicker;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.internal.InitialState;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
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
 * <p>All server state is confined to the Raft thread. {@link #roleLeaderAndTerm()} returns an
 * immutable copy for other threads.
 */
final class EmbeddedRaftServer {
  private static final Logger log = LoggerFactory.getLogger(EmbeddedRaftServer.class);

  private static final int SERVICE_THREADS = 2;
  private static final Duration TAKEOVER_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration TAKEOVER_REQUEST_WINDOW = Duration.ofSeconds(7);
  private static final Duration TICK_INTERVAL = Duration.ofMillis(50);

  /** The longest interval of the periodic tasks while no election or membership step runs. */
  private static final Duration MAX_IDLE_TICK_INTERVAL = Duration.ofMillis(250);

  final CommittedStateRecovery recovery;

  /** Apart from {@code propose}, its methods must be called through {@link #callOnRaftThread}. */
  final RaftConfigurationReconciler reconfiguration;

  private final ServerContext context;
  private final VoteAndAckFiles ledgers;
  private final DurabilityTrackingLogWriter.LogWriteComponents guards;
  private final RaftThreadExecutor thread;
  private final SnapshotTaker snapshots;
  final FollowerCatchUp catchUp;
  private final SnapshotReceiver snapshotReceiver;

  private final Consumer<RaftRoleLeaderAndTerm> onViewChanged;
  private final String name;
  private final AdaptiveTicker ticker;
  private final ElectionGuards elections;
  private volatile RaftRoleLeaderAndTerm view = RaftRoleLeaderAndTerm.NONE;
  private volatile boolean started;
  private volatile long lastProgressNanos;
  private volatile long takeoverWindowEndNanos = System.nanoTime();

  /** Whether the log files have been closed. Accessed only on the Raft thread. */
  private boolean closed;

  /**
   * The collaborators of the Raft server.
   *
   * @param lastContact records the last Raft contact with each member
   * @param isReachable whether a member responds to probes, which bypass the Raft log
   * @param probeThread a thread that does not wait for the disk
   * @param submitOperation proposes an operation from this member
   * @param onViewChanged called on the Raft thread when the role, leader or term changes
   */
  record Dependencies(
      Transport transport,
      StateMachineServiceType serviceType,
      LocalRaftRequestHandlers localRequestHandlers,
      Membership membership,
      LastContactTracker lastContact,
      VoteAndAckFiles voteAndAckFiles,
      DurabilityTrackingLogWriter.LogWriteComponents logWriteComponents,
      Predicate<String> isReachable,
      ScheduledExecutorService probeThread,
      Function<PendingOperation, CompletableFuture<ProposalResponse.Success>> submitOperation,
      Consumer<RaftRoleLeaderAndTerm> onViewChanged,
      @Nullable InitialState backup) {}

  /**
   * Opens the log files without contacting any other member.
   *
   * @throws RuntimeException if Atomix cannot read the files
   */
  EmbeddedRaftServer(LogConfig config, AtomixTuning tuning, Dependencies dependencies) {
    LogFiles files = new LogFiles(config);
    name = config.member();
    Membership membership = dependencies.membership();
    onViewChanged = dependencies.onViewChanged();
    ledgers = dependencies.voteAndAckFiles();
    guards = dependencies.logWriteComponents();
    FlushMonitor flushes = guards.flushes();
    VotingRestrictionAfterLogLoss lostLog = new VotingRestrictionAfterLogLoss(config);
    Duration usualTimeout = RaftRequestTimeout.forElectionTimeout(config.electionTimeout());
    Supplier<Duration> requestTimeout = () -> usualTimeout.plus(flushes.timers().allowance());
    Serializer serializer = WireFormat.serializer();
    RaftMessaging messaging = new RaftMessaging(dependencies.transport(), requestTimeout);
    // The catch-up sends on behalf of the guarded protocol, so it must bypass the guards.
    RaftServerProtocol network = new RaftServerCommunicator(LogFiles.PREFIX, serializer, messaging);
    SafetyEnforcingRaftProtocol protocol =
        new SafetyEnforcingRaftProtocol(
            serializer,
            messaging,
            dependencies.localRequestHandlers(),
            dependencies.lastContact(),
            guards.durability(),
            flushes);
    protocol.rejectRequestsWhile(guards.space()::isPaused);
    context =
        new ServerContext(
            config.member(),
            MemberId.from(config.member()),
            membership,
            protocol,
            files.buildStorage(tuning.segmentBytes()),
            dependencies.serviceType(),
            ThreadModel.SHARED_THREAD_POOL.factory(
                "raft-service-" + config.member() + "-%d", SERVICE_THREADS, log),
            dependencies.voteAndAckFiles().votes(),
            dependencies.logWriteComponents());
    recovery = new CommittedStateRecovery(config, context, guards.fatalErrorHandler());
    context.setLogObserver(recovery);
    // Remove the group and other permissions from the log directory and its files, because Atomix
    // creates world-readable files. Despite its name, this call closes no file.
    OwnFiles.close(config.directory());
    context.setElectionTimeout(config.electionTimeout());
    context.setHeartbeatInterval(config.heartbeat());
    context.setSessionTimeout(tuning.sessionTimeout());
    thread = new RaftThreadExecutor(context);
    elections =
        new ElectionGuards(
            config,
            dependencies,
            context,
            protocol,
            lostLog,
            requestTimeout,
            this::voters,
            this::refreshRoleLeaderAndTerm);
    FreeSpace space = new FreeSpace(config.directory(), tuning.minFreeBytes(), config.audience());
    Supplier<CompletableFuture<?>> appendNoOp =
        () ->
            dependencies
                .submitOperation()
                .apply(PendingOperation.forReadBarrier(tuning.proposalTimeout()));
    catchUp =
        new FollowerCatchUp(context, network, dependencies.lastContact(), guards.counters(), space);
    snapshotReceiver =
        new SnapshotReceiver(
            context, space, dependencies.serviceType().stateMachineAdapter().snapshotGate());
    protocol.setCatchUp(catchUp, snapshotReceiver);
    reconfiguration =
        new RaftConfigurationReconciler(
            config,
            context,
            membership,
            dependencies.localRequestHandlers(),
            dependencies.lastContact(),
            flushes,
            dependencies.submitOperation());

    snapshots =
        new SnapshotTaker(
            context,
            dependencies.serviceType().stateMachineAdapter(),
            space,
            guards.space(),
            tuning.compactBytes(),
            catchUp::firstNeededIndex,
            appendNoOp,
            guards.fatalErrorHandler());
    PeriodicRaftTasks periodicTasks =
        new PeriodicRaftTasks(guards.counters().failedTicks)
            .add("check the commit index", elections.commits::advanceCommitIndex)
            .add("update the cluster view", this::refreshRoleLeaderAndTerm)
            .add(
                "check that a leader exists",
                elections.liveness::recoverStalledElectionOrReplication)
            .add(
                "check the leader's quorum",
                () -> elections.quorum.stepDownIfQuorumLost(System.nanoTime()))
            .add("check the outgoing snapshots", catchUp::cancelObsoleteTransfers)
            .add("check the incoming snapshot", snapshotReceiver::discardAbandonedTransfer)
            .add("take snapshots", () -> snapshots.tick(System.nanoTime()))
            .add("mark the progress", elections.rollbacks::markProgressIfDue)
            .add("end a rollback's restriction", elections.rollbacks::liftRestrictionIfLevel)
            .add("apply membership changes", this::advanceReconfiguration)
            .add("record acknowledged entries", this::storeAcknowledgedIndexIfFsyncIsDisabled);
    // The stall detectors must run at least once per election timeout.
    Duration idleInterval =
        Collections.min(List.of(MAX_IDLE_TICK_INTERVAL, config.electionTimeout().dividedBy(2)));
    ticker =
        new AdaptiveTicker(
            context.getThreadContext()::schedule,
            System::nanoTime,
            TICK_INTERVAL,
            idleInterval,
            periodicTasks::run);
    context.setCommitListener(
        () -> {
          recovery.onCommit();
          elections.commitNotifier.onCommit();
          elections.commits.recordCommitProgress();
          elections.rollbacks.markProgressIfDue();
          if (config.durability() == Durability.OS) {
            // Without flushes, only the ticks store the acknowledged index.
            ticker.onEvent();
          }
        });
  }

  /**
   * Each step of a membership change starts at a tick, so the ticks are frequent while steps run.
   */
  private void advanceReconfiguration() {
    reconfiguration.advanceReconfigurationIfLeader();
    if (reconfiguration.isStepInProgress()) {
      ticker.onEvent();
    }
  }

  void setAnnounceEveryCommit(boolean enabled) {
    elections.commitNotifier.setAnnounceEveryCommit(enabled);
  }

  /**
   * Starts the periodic tasks. If this member has already joined a cluster, it also starts taking
   * part in Raft.
   */
  void start(Duration timeout) throws TimeoutException {
    LeaderHeartbeats heartbeats = elections.eligibility.heartbeats;
    PeriodicRaftTasks sendHeartbeats =
        new PeriodicRaftTasks(guards.counters().failedTicks)
            .add("send heartbeats", heartbeats::sendHeartbeats)
            .add("update the extra heartbeats", elections.extraHeartbeats::update);
    context.addRoleChangeListener(role -> heartbeats.onRoleChanged(sendHeartbeats::run));
    context.addRoleChangeListener(role -> refreshRoleLeaderAndTerm());
    context.setLeaderLostListener(this::refreshRoleLeaderAndTerm);
    context.getCluster().addLeaderElectionListener(member -> refreshRoleLeaderAndTerm());
    thread.runAndWait(
        () -> {
          // Restore the latest term in which this member voted or acknowledged entries, even if
          // Atomix's metadata file was lost (Raft paper, Figure 2).
          context.setTerm(ledgers.highestTerm());
          lastProgressNanos = System.nanoTime();
          started = true;
          recovery.start();
          elections.rollbacks.start();
          guards.space().attach(context.getThreadContext(), this::takeUpOrLeaveRole);
          ticker.start();
          takeUpOrLeaveRole();
        },
        timeout);
  }

  /** A member has a Raft role once it has joined, unless its log is paused. */
  private void takeUpOrLeaveRole() {
    if (closed) {
      return;
    }
    if (guards.space().isPaused()) {
      context.transition(RaftServer.Role.INACTIVE);
      context.setLeader(null);
    } else if (elections.joinState.hasJoined()) {
      context.transition(context.getCluster().getMember().getType());
    }
    refreshRoleLeaderAndTerm();
  }

  ClusterJoiner clusterJoiner() {
    return elections.joinState;
  }

  /**
   * Runs a task that reads the Raft log. The task runs on the Raft thread, so that no log segment
   * can be closed during the read.
   *
   * @return the task's result; fails with {@link LogUnavailableException} if the log is closed
   */
  <T> CompletableFuture<T> readLogOnRaftThread(Function<RaftLog, T> task) {
    return elections
        .eligibility
        .callOnRaftThread(
            () -> closed ? Optional.<T>empty() : Optional.of(task.apply(context.getLog())))
        .thenCompose(
            done ->
                done.map(CompletableFuture::completedFuture)
                    .orElseGet(
                        () ->
                            CompletableFuture.failedFuture(
                                new LogUnavailableException("the Raft log is closed"))));
  }

  CrashSafeSnapshotStore snapshotStore() {
    return CrashSafeSnapshotStore.of(context);
  }

  /** Runs a task on the Raft thread. A null result becomes an empty optional. */
  <T> CompletableFuture<Optional<T>> callOnRaftThread(Supplier<@Nullable T> task) {
    return elections.eligibility.callOnRaftThread(() -> Optional.ofNullable(task.get()));
  }

  private void storeAcknowledgedIndexIfFsyncIsDisabled() {
    if (guards.space().isPaused()) {
      return;
    }
    try {
      guards.ackRecorder().storeAcknowledgedIndexIfFsyncIsDisabled();
    } catch (IOException e) {
      throw guards
          .fatalErrorHandler()
          .haltForFailedWrite("cannot record the last acknowledged log entry on disk: " + e, e);
    }
  }

  private void refreshRoleLeaderAndTerm() {
    lastProgressNanos = System.nanoTime();
    RaftRoleLeaderAndTerm now = readRoleLeaderAndTerm();
    if (!now.equals(view)) {
      view = now;
      elections.electionTimer.restart();
      elections.extraHeartbeats.update();
      ticker.onEvent();
      onViewChanged.accept(now);
    }
  }

  RaftRoleLeaderAndTerm roleLeaderAndTerm() {
    return view;
  }

  /**
   * Returns the time since the Raft thread last refreshed the server's state, or zero if the server
   * is not running.
   */
  Duration timeSinceRaftThreadWasActive() {
    return started ? Duration.ofNanos(System.nanoTime() - lastProgressNanos) : Duration.ZERO;
  }

  long commitIndex() {
    return context.getCommitIndex();
  }

  /**
   * Starts a leadership transfer to this member: asks the current leader to step down, and then
   * stands for election. Fails if this member is not a voter. See {@link
   * LeadershipTransferRequester}.
   */
  CompletableFuture<Void> takeOverLeadership() {
    String paused = guards.space().pauseReason();
    if (paused != null) {
      return CompletableFuture.failedFuture(new LogUnavailableException(paused));
    }
    Duration allowance = guards.flushes().timers().operationAllowance();
    takeoverWindowEndNanos = System.nanoTime() + TAKEOVER_REQUEST_WINDOW.plus(allowance).toNanos();
    return context.getCluster().getMember().getType() == RaftMember.Type.ACTIVE
        ? new LeadershipTransferRequester(context, TAKEOVER_TIMEOUT.plus(allowance)).becomeLeader()
        : CompletableFuture.failedFuture(
            new IllegalStateException("this member is not a voter yet"));
  }

  /**
   * Returns whether {@link #takeOverLeadership} was called recently enough to have caused the
   * latest election.
   */
  boolean hasRecentlyRequestedLeadership() {
    return System.nanoTime() - takeoverWindowEndNanos < 0;
  }

  /**
   * Requests a snapshot regardless of the log's size, see {@link SnapshotTaker#requestSnapshot}.
   */
  CompletableFuture<Void> takeSnapshot() {
    ticker.onEvent();
    return snapshots.requestSnapshot();
  }

  /** See {@link SnapshotTaker#requestErasure}. */
  CompletableFuture<Void> erase(long index) {
    ticker.onEvent();
    return snapshots.requestErasure(index);
  }

  /**
   * Stops the server and closes its files. A failed shutdown step is logged, and the remaining
   * steps still run.
   */
  void stop(Duration timeout) {
    ShutdownSequence shutdown = new ShutdownSequence("the Raft server of " + name);
    shutDownOnRaftThread(
        shutdown,
        () ->
            closeFiles(
                shutdown
                    .runStep("the periodic tasks", this::stopPeriodicTasks)
                    .runStep("the Raft role", () -> context.transition(RaftServer.Role.INACTIVE))),
        timeout);
    shutdown
        .runStep("the cluster view", () -> onViewChanged.accept(view))
        .logAndReturnFirstFailure();
  }

  /** Closes the files immediately, without an orderly transition to the inactive Raft role. */
  void stopAbruptly(Duration timeout) {
    ShutdownSequence shutdown = new ShutdownSequence("the Raft server of " + name);
    shutDownOnRaftThread(shutdown, () -> closeFiles(shutdown), timeout);
    shutdown.logAndReturnFirstFailure();
  }

  private void shutDownOnRaftThread(
      ShutdownSequence shutdown, Runnable closeTask, Duration timeout) {
    shutdown.runStep(
        "the Raft thread",
        () -> {
          try {
            thread.runAndWait(closeTask, timeout);
          } catch (TimeoutException e) {
            log.warn("The Raft server's thread did not stop within {} ms.", timeout.toMillis());
          }
        });
    snapshots.stop();
    snapshotReceiver.stop();
    elections.rollbacks.stop();
    elections.joinState.backup().discardPrepared();
    view = RaftRoleLeaderAndTerm.NONE;
  }

  private void stopPeriodicTasks() {
    started = false;
    ticker.stop();
  }

  /** Closes the Raft server's files. Must run on the Raft thread. */
  private void closeFiles(ShutdownSequence shutdown) {
    closed = true;
    elections.electionTimer.stop();
    shutdown
        .runStep("the Raft membership", context.getCluster()::close)
        .runStep("the commit index file", recovery::close)
        .runStep("the Raft files", context::close)
        .runStep("the outgoing snapshots", catchUp::cancelObsoleteTransfers);
  }

  /** Returns the current role, leader and term. Must be called on the Raft thread. */
  private RaftRoleLeaderAndTerm readRoleLeaderAndTerm() {
    if (guards.space().isPaused()) {
      return new RaftRoleLeaderAndTerm(Role.CANDIDATE, null, context.getTerm());
    }
    RaftMember leader = context.getLeader();
    String name = leader == null ? null : leader.memberId().id();
    return new RaftRoleLeaderAndTerm(
        toPublicRole(context.getRole(), name), name, context.getTerm());
  }

  /**
   * Converts an Atomix role to the role that ssyncd reports. A member that knows of no leader is
   * reported as a candidate.
   *
   * <p>Atomix briefly keeps the role LEADER after a member was deposed. That role is therefore
   * reported only if {@code leader} also names this member.
   */
  private Role toPublicRole(RaftServer.Role role, @Nullable String leader) {
    return switch (role) {
      case LEADER -> {
        if (leader == null) {
          yield Role.CANDIDATE;
        }
        String self = context.getCluster().getMember().memberId().id();
        yield leader.equals(self) ? Role.LEADER : Role.FOLLOWER;
      }
      case CANDIDATE -> Role.CANDIDATE;
      case FOLLOWER, PROMOTABLE, PASSIVE -> leader == null ? Role.CANDIDATE : Role.FOLLOWER;
      case INACTIVE -> started && !elections.joinState.hasJoined() ? Role.CANDIDATE : Role.INACTIVE;
    };
  }

  /**
   * Returns the index of the last log entry that this member has applied, including Raft's internal
   * entries. May be called from any thread.
   *
   * @param lastIndexAppliedToStateMachine the index of the last entry that reached the state
   *     machine. Raft's internal entries never do, so this index can be lower than the result.
   */
  long computeLastAppliedLogIndex(long lastIndexAppliedToStateMachine) {
    return Math.max(context.getLastApplied(), lastIndexAppliedToStateMachine);
  }

  /** Returns the names of the voting members. May be called from any thread. */
  List<String> voters() {
    List<String> names = new ArrayList<>();
    for (RaftMember member : context.getCluster().getMembers()) {
      if (member.getType() == RaftMember.Type.ACTIVE) {
        names.add(member.memberId().id());
      }
    }
    return names;
  }
}
