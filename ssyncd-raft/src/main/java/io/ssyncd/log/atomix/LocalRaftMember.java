package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.PeriodicRaftTasks;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import io.ssyncd.log.atomix.base.ShutdownSequence;
import io.ssyncd.log.atomix.base.SlowDiskTimers;
import io.ssyncd.log.atomix.client.PendingOperation;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.guard.LeaderStickiness;
import io.ssyncd.log.atomix.net.SubjectRouter;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.peers.MemberToMemberRpc;
import io.ssyncd.log.atomix.peers.PeerAdmission;
import io.ssyncd.log.atomix.peers.RaftPeer;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.server.LogListenerNotifier;
import io.ssyncd.log.atomix.storage.DiskSpaceMonitor.InitialPause;
import io.ssyncd.log.atomix.storage.LogEndTracker;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.log.internal.InitialState;
import io.ssyncd.log.internal.LogMember;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates, starts and stops all components of the local Raft member, and reports their status. */
final class LocalRaftMember {
  private static final Logger log = LoggerFactory.getLogger(LocalRaftMember.class);

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(2);
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(500);

  /**
   * A member counts towards the quorum only if it has responded within this many election timeouts.
   */
  private static final int QUORUM_TIMEOUTS = 2;

  final LogConfig config;
  final AtomixTuning tuning;
  final Transport transport;
  private final VoteAndAckFiles ledgers;
  private final ScheduledExecutorService proposalThread;
  private final ScheduledExecutorService listenerThread;
  private final LogListenerNotifier listenerNotifier;
  private final LastContactTracker lastContact = new LastContactTracker();
  private final AtomicBoolean stopped = new AtomicBoolean();
  final FlushMonitor flushes = new FlushMonitor(System::nanoTime);
  final RaftLogEventCounters counters = new RaftLogEventCounters();
  private volatile RaftRoleLeaderAndTerm lastView = RaftRoleLeaderAndTerm.NONE;

  /** Ranks the successors for automatic transfers; see {@link ReplicatedLog#preferHeirs}. */
  volatile Comparator<LogMember> successorRanking = LeadershipTransfer.BY_NAME;

  final ScheduledExecutorService probeThread;
  final RaftPeerProber peers;
  final MemberToMemberRpc directRequests;
  final Membership membership;
  final PeerAdmission admission;
  final EmbeddedRaftServer raftServer;

  final LocalMembership cluster;
  private final LogDisk logDisk;
  final ProposalPath proposals;

  /** Pending entries without a commit for this long mean that there is no quorum. */
  private final Duration maxCommitAge;

  /**
   * Opens the log files without contacting any other member.
   *
   * <p>This member takes ownership of {@code transport} and {@code ledgers}. If the constructor
   * throws, the caller must stop the transport and close the files.
   *
   * @param disk syncs the log before entries are acknowledged, or null if fsync is disabled
   * @param transport a transport that is already listening
   * @param logEnd the position of the last log entry
   * @param ledgers the vote and acknowledgement files
   * @throws RuntimeException if Atomix cannot read the files
   */
  LocalRaftMember(
      LogConfig config,
      AtomixTuning tuning,
      Transport transport,
      LogSyncer.@Nullable FsyncTarget disk,
      VoteAndAckFiles ledgers,
      LogEndTracker logEnd,
      StateMachine machine,
      LogListener listener,
      @Nullable InitialState backup,
      @Nullable InitialPause pause) {
    this.config = config;
    this.tuning = tuning;
    this.transport = transport;
    // Atomix registers its handlers before the identity can be checked.
    transport.setRouter(SubjectRouter.REFUSE_ALL);
    this.ledgers = ledgers;
    proposalThread = newSingleThreadScheduler("ssyncd-propose-" + config.member());
    probeThread = newSingleThreadScheduler("ssyncd-peers-" + config.member());
    ScheduledExecutorService syncThread =
        newSingleThreadScheduler("ssyncd-sync-" + config.member());
    listenerThread = newSingleThreadScheduler("ssyncd-events-" + config.member());
    listenerNotifier =
        new LogListenerNotifier(
            listener,
            listenerThread,
            config.member(),
            // A pause has its own message, and is no fault of the leader or the network.
            leader -> isPaused() || hasRecentLeaderContact(leader));
    membership = new Membership(config);
    peers = new RaftPeerProber(config, transport, flushes, probeThread);
    directRequests = new MemberToMemberRpc(transport);
    String rejectedBy = LocalMembership.readRejection(config);
    admission = new PeerAdmission(config, membership, transport, peers);
    FatalErrorHandler halt = new FatalErrorHandler(this::onHalt);
    FreeSpace space = new FreeSpace(config.directory(), tuning.minFreeBytes(), config.audience());
    logDisk = new LogDisk(this, space, disk, ledgers, logEnd, syncThread, halt);
    if (pause != null) {
      logDisk.space.startPaused(pause);
    }
    proposals =
        new ProposalPath(this, machine, proposalThread, halt, () -> lastView.leader() != null);
    raftServer =
        new EmbeddedRaftServer(
            config,
            tuning,
            new EmbeddedRaftServer.Dependencies(
                transport,
                proposals.serviceType,
                proposals.localServer,
                membership,
                lastContact,
                ledgers,
                logDisk.writes,
                peers::isReachable,
                probeThread,
                proposals.pipeline::submit,
                this::onRaftStateChanged,
                backup));
    // An idle follower learns of progress only from heartbeats, which may be configured to be rare.
    maxCommitAge =
        Collections.max(
            List.of(
                tuning.proposalTimeout(), config.electionTimeout().multipliedBy(QUORUM_TIMEOUTS)));
    cluster = new LocalMembership(this, halt, rejectedBy);
  }

  void start() throws TimeoutException {
    PeriodicRaftTasks checks = new PeriodicRaftTasks(counters.failedTicks);
    logDisk.addChecks(checks);
    cluster.addChecks(checks);
    checks.add(
        "record the first quorum", FirstStartCheck.recordWhen(() -> status().quorum(), config));
    proposals.pipeline.start();
    peers.start(tuning.probeInterval(), raftServer::takeOverLeadership);
    cluster.changeClient.start();
    raftServer.start(tuning.startTimeout());
    var unused =
        listenerThread.scheduleWithFixedDelay(
            checks::run,
            CHECK_INTERVAL.toMillis(),
            CHECK_INTERVAL.toMillis(),
            TimeUnit.MILLISECONDS);
    // Respond to state requests during the recovery, or empty members would form a new cluster.
    cluster.bootstrap.start();
    raftServer.recovery.awaitRecovery();
    if (config.pairing().isPresent()) {
      transport.enableJoinRequests(
          new PairModeJoinHandler(
              config, membership, change -> cluster.changeMembership(change, /* force= */ false)));
    }
    cluster.startUpdatingOwnAddress();
  }

  /** Returns whether the local copy of the member list contains the name. */
  boolean isMember(String name) {
    return membership.memberList().contains(name);
  }

  /** Submits a proposal or a read barrier, unless this member must commit nothing. */
  CompletableFuture<ProposalResponse.Success> submit(PendingOperation operation) {
    String superseded = cluster.reasonNotToCommit();
    String refusal = superseded != null ? superseded : logDisk.space.pauseReason();
    return refusal == null
        ? proposals.pipeline.submit(operation)
        : CompletableFuture.failedFuture(new LogUnavailableException(refusal));
  }

  private void onRaftStateChanged(RaftRoleLeaderAndTerm raftState) {
    lastView = raftState;
    proposals.pipeline.onLeaderChanged();
    listenerNotifier.onRaftStateChanged(raftState);
  }

  /**
   * Returns whether the given leader was in contact with this member within about one election
   * timeout. If this member is itself that leader, returns whether a quorum responded within that
   * time.
   *
   * <p>After a leader change, this tells a planned transfer from a failover. Recent contact with
   * the old leader indicates a transfer, because followers reject the pre-votes of a failover while
   * they still hear from their leader.
   */
  private boolean hasRecentLeaderContact(String leader) {
    Duration window =
        LeaderStickiness.preVoteRejectionPeriod(config.electionTimeout(), config.heartbeat());
    return leader.equals(config.member())
        ? lastContact.hadQuorumContactWithin(raftServer.voters(), leader, config.electionTimeout())
        : lastContact.hadContactWithin(leader, window);
  }

  void transferLeadership() {
    new LeadershipTransfer(this).transferToBestSuccessor(TRANSFER_TIMEOUT);
  }

  private void onHalt(String reason) {
    try {
      listenerNotifier.notifyHalted(reason);
    } finally {
      stop("the Raft log has halted: " + reason);
    }
  }

  Map<String, Long> counters() {
    Map<String, Long> all = new LinkedHashMap<>();
    counters.snapshot().forEach((name, count) -> all.put("log_" + name, count));
    transport.counters().snapshot().forEach((name, count) -> all.put("net_" + name, count));
    all.put("net_other_cluster", cluster.bootstrap.guard.refusals());
    return all;
  }

  @Nullable ClusterIdentity identity() {
    return membership.identities().identity();
  }

  List<LogWarning> warnings() {
    List<LogWarning> all = new ArrayList<>(transport.tlsAndNetworkWarnings());
    logDisk.addWarnings(all);
    cluster.addWarnings(all);
    List<String> blocked = peers.membersUnableToReachThisMember();
    if (!blocked.isEmpty()) {
      all.add(
          new LogWarning(
              "inbound-blocked",
              String.join(" and ", blocked)
                  + " cannot connect to this host on port "
                  + config.listenAddress().port()
                  + ", although connections in the opposite direction work. Replication or the next"
                  + " election can fail. Allow that TCP port in the firewalls of this host and of"
                  + " each member named here."));
    }
    return all;
  }

  boolean isPaused() {
    return logDisk.space.isPaused();
  }

  @Nullable String writeFailure() {
    return logDisk.writes.fatalErrorHandler().writeFailure();
  }

  boolean isStopped() {
    return stopped.get();
  }

  /**
   * Stops all components, unless they are already stopped. On return, the port and directory are
   * free for reuse, even if another thread started the shutdown after a fatal error.
   */
  void stop(String reason) {
    stopComponentsOnce(reason, () -> raftServer.stop(STOP_TIMEOUT));
  }

  /** Like {@link #stop}, but aborts the Raft server instead of shutting it down cleanly. */
  void stopAbruptly(String reason) {
    stopComponentsOnce(reason, () -> raftServer.stopAbruptly(STOP_TIMEOUT));
  }

  private void stopComponentsOnce(String reason, Runnable stopServer) {
    synchronized (stopped) {
      if (stopped.compareAndSet(false, true)) {
        stopComponents(reason, stopServer);
      }
    }
  }

  private void stopComponents(String reason, Runnable stopServer) {
    Throwable unused =
        new ShutdownSequence("the Raft log of " + config.member())
            .runStep("the pending requests", () -> proposals.pipeline.close(reason))
            .runStep("the member probes", peers::stop)
            .runStep("the membership change client", cluster.changeClient::stop)
            .runStep("the join procedure", cluster.bootstrap::stop)
            .runStep("the Raft server", stopServer::run)
            .runStep("the network transport", () -> transport.stop(STOP_TIMEOUT))
            .runStep("the probe thread", probeThread::shutdownNow)
            .runStep("the proposal thread", proposalThread::shutdown)
            .runStep("the disk sync thread", logDisk::stopSyncing)
            .runStep("the vote and acknowledgement files", ledgers::close)
            .runStep("the listener thread", listenerThread::shutdown)
            .logAndReturnFirstFailure();
    log.info("{} stopped: {}.", config.member(), reason);
  }

  private static ScheduledExecutorService newSingleThreadScheduler(String threadName) {
    ScheduledThreadPoolExecutor thread =
        new ScheduledThreadPoolExecutor(1, Threads.daemonFactory(threadName));
    thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    thread.setContinueExistingPeriodicTasksAfterShutdownPolicy(false);
    thread.setRemoveOnCancelPolicy(true);
    return thread;
  }

  // ---- Raft state and members; any thread may call these methods ----

  /**
   * Returns the local member's Raft role, leader, term and log indexes, and whether it has a
   * quorum.
   */
  LogStatus status() {
    RaftRoleLeaderAndTerm view = raftServer.roleLeaderAndTerm();
    long appliedIndex = raftServer.computeLastAppliedLogIndex(proposals.applied.get());
    return new LogStatus(
        view.role(),
        view.leader(),
        view.term(),
        Math.max(appliedIndex, raftServer.commitIndex()),
        appliedIndex,
        hasQuorum(view));
  }

  ReplicaState replicaState() {
    if (cluster.isRemoved()) {
      return ReplicaState.REMOVED;
    }
    if (raftServer.recovery.isIncomplete()) {
      return ReplicaState.INCOMPLETE;
    }
    if (hasQuorum(raftServer.roleLeaderAndTerm())) {
      return ReplicaState.FOLLOWING;
    }
    return raftServer.commitIndex() > raftServer.recovery.recoveredIndex()
        ? ReplicaState.CUT_OFF
        : ReplicaState.RECOVERED;
  }

  private boolean hasQuorum(RaftRoleLeaderAndTerm raftState) {
    Duration window = Duration.ofNanos(config.electionTimeout().toNanos() * QUORUM_TIMEOUTS);
    String leader = raftState.leader();
    SlowDiskTimers timers = flushes.timers();
    if (leader == null
        || cluster.reasonNotToCommit() != null
        || !lastContact.hadCommitProgressWithin(
            raftState.term(), maxCommitAge.plus(timers.allowance()))) {
      return false;
    }
    if (raftState.role() != Role.LEADER) {
      return lastContact.hadContactWithin(leader, window.plus(timers.ownAllowance()));
    }
    return lastContact.hadQuorumContactWithin(
        raftServer.voters(), config.member(), window.plus(timers.peerAllowance()));
  }

  /**
   * Returns all known cluster members, including the local one, with their roles and reachability.
   */
  List<LogMember> members() {
    RaftRoleLeaderAndTerm view = raftServer.roleLeaderAndTerm();
    List<String> voters = raftServer.voters();
    Map<String, LogConfig.MemberAddress> known =
        membership.includesLocalMember() ? admission.admitted() : config.members();
    List<LogMember> members = new ArrayList<>();
    // Until this member has joined the cluster, it has no Raft configuration and does not know who
    // votes. It then reports every known member as a voter.
    boolean votersUnknown = voters.isEmpty();
    known.forEach(
        (name, address) ->
            members.add(toLogMember(name, address, votersUnknown || voters.contains(name), view)));
    return members;
  }

  private LogMember toLogMember(
      String name,
      LogConfig.MemberAddress address,
      boolean voter,
      RaftRoleLeaderAndTerm raftState) {
    boolean self = name.equals(config.member());
    RaftPeer peer = peers.peer(name);
    Role remoteRole = name.equals(raftState.leader()) ? Role.LEADER : Role.FOLLOWER;
    return new LogMember(
        name,
        address.text(),
        address.witness(),
        voter,
        self ? raftState.role() : remoteRole,
        self || peers.isReachable(name),
        self ? ClockOffset.NONE : peers.clockOffset(name),
        self ? peers.localStatusMessage() : peer == null ? null : peer.statusMessage());
  }
}
