package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.Ledgers;
import io.ssyncd.log.atomix.disk.Runway;
import io.ssyncd.log.atomix.net.Identity;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.concurrent.Threads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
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
final class Member {
  private static final Logger log = LoggerFactory.getLogger(Member.class);

  private static final Duration STOP = Duration.ofSeconds(5);
  private static final Duration HAND_OVER = Duration.ofSeconds(2);
  private static final Duration SPACE_EVERY = Duration.ofMillis(250);

  private final LogConfig config;
  private final AtomixTuning tuning;
  private final Transport transport;
  private final Ledgers ledgers;
  private final ScheduledExecutorService lineThread;
  private final ScheduledExecutorService syncThread;
  private final ScheduledExecutorService listenerThread;
  private final Announcer announcer;
  private final LeaderLog leaderLog;
  private final HeardTimes heard = new HeardTimes();
  private final AtomicBoolean ended = new AtomicBoolean();
  private final SpaceWatch space;
  final LogCounters counters = new LogCounters();
  private volatile View lastView = View.NONE;
  private volatile Comparator<LogMember> merit = LeadershipTransfer.BY_NAME;
  final ScheduledExecutorService peersThread;
  final AppliedIndex applied;
  final Peers peers;
  final MemberQuestions questions;
  private final Membership membership;
  private final Admission admission;
  private final MemberChangeClient changeClient;
  final Embedding embedding;
  private final ClusterStatus status;
  final SessionLine line;

  /**
   * Opens the log files without contacting any other member.
   *
   * @param disk syncs the log before entries are acknowledged, or null if fsync is disabled
   * @param transport an already listening transport; this member stops it, but the caller must if
   *     the constructor throws
   * @param end the position of the last log entry
   * @param ledgers the vote and acknowledgement files; this member closes them, but the caller must
   *     if the constructor throws
   * @throws RuntimeException if Atomix cannot read the files
   */
  Member(
      LogConfig config,
      AtomixTuning tuning,
      Transport transport,
      Syncer.@Nullable Disk disk,
      Ledgers ledgers,
      LogEnd end,
      StateMachine machine,
      LogListener listener) {
    this.config = config;
    this.tuning = tuning;
    this.transport = transport;
    this.ledgers = ledgers;
    lineThread = thread("ssyncd-line-" + config.member());
    peersThread = thread("ssyncd-peers-" + config.member());
    syncThread = thread("ssyncd-sync-" + config.member());
    listenerThread = thread("ssyncd-events-" + config.member());
    announcer = new Announcer(listener, listenerThread);
    leaderLog = new LeaderLog(config.member(), this::isInContact);
    applied = new AppliedIndex(lineThread);
    membership = new Membership(config);
    peers = new Peers(config, transport, peersThread);
    questions = new MemberQuestions(transport);
    membership.onChange(this::membersChanged);
    membersChanged(membership.roster());
    Halt halt = new Halt(this::halted);
    TableType type = new TableType(new Replica(machine, applied, membership, halt));
    LocalServer local = new LocalServer();
    space =
        new SpaceWatch(
            new FreeSpace(config.directory(), tuning.minFreeBytes()), this::handOver, halt);
    LedgerDisk ledger = new LedgerDisk(disk, end, ledgers.acks());
    Syncer syncer = new Syncer(disk == null ? null : ledger, syncThread, halt, counters);
    Runway runway = new Runway(config.directory(), LogFiles.PREFIX, LogFiles.MAX_ENTRY_BYTES);
    line =
        new SessionLine(
            new LineRequests(local, MemberId.from(config.member()), type, tuning.sessionTimeout()),
            lineThread,
            () -> lastView.leader() != null,
            counters,
            ReplicatedLog.MAX_WAITING,
            tuning.sessionTimeout());
    embedding =
        new Embedding(
            config,
            tuning,
            new Embedding.Surroundings(
                transport,
                type,
                local,
                membership,
                heard,
                ledgers,
                new GuardedLogWriter.Guards(runway, end, ledger, syncer, counters, halt),
                peers::reachable,
                line::submit,
                this::seen));
    status =
        new ClusterStatus(
            config, tuning.proposalTimeout(), membership, embedding, peers, heard, applied);
    admission = new Admission(config, transport, membership, embedding, peersThread);
    changeClient = new MemberChangeClient(config, this, transport);
  }

  private void membersChanged(Roster roster) {
    Map<String, Identity.Endpoint> where = new HashMap<>();
    roster
        .members()
        .forEach((name, at) -> where.put(name, new Identity.Endpoint(at.host(), at.port())));
    transport.members(where);
    peers.members(where.keySet());
  }

  /** Starts the Raft server and all background tasks. */
  void begin() throws TimeoutException {
    var unused =
        listenerThread.scheduleWithFixedDelay(
            space, SPACE_EVERY.toMillis(), SPACE_EVERY.toMillis(), TimeUnit.MILLISECONDS);
    line.begin();
    peers.start(tuning.probeInterval(), embedding::lead);
    changeClient.start();
    embedding.start(tuning.startTimeout());
    admission.start();
    if (config.pairing().isPresent()) {
      transport.introduce(new FirstComer(config, membership, this::changeWithoutForce));
    }
    log.info("{} listens on {} for other members.", config.member(), transport.boundAddress());
  }

  /**
   * Sends a membership change to the leader. Fails if the local member is not part of the cluster.
   */
  CompletableFuture<Void> change(RosterChange change, boolean force) {
    String outside = outside();
    return outside == null
        ? changeClient.request(change, force)
        : CompletableFuture.failedFuture(new LogUnavailableException(outside));
  }

  CompletableFuture<Void> changeWithoutForce(RosterChange change) {
    return change(change, /* force= */ false);
  }

  /**
   * Sets the ranking of successors for automatic leadership transfers, see {@link
   * ReplicatedLog#preferHeirs}.
   */
  void preferHeirs(Comparator<LogMember> newMerit) {
    merit = newMerit;
  }

  Comparator<LogMember> merit() {
    return merit;
  }

  /** Returns whether the local copy of the member list contains the name. */
  boolean isKnown(String name) {
    return membership.roster().contains(name);
  }

  /**
   * Returns why another member is unreachable, or null if no failure is known. See {@link
   * ReplicatedLog#failure}.
   */
  @Nullable String failure(String member) {
    String failure = transport.failure(member);
    Peer peer = peers.peer(member);
    LogConfig.MemberAddress address = membership.roster().members().get(member);
    if (peer == null || address == null || !peer.isOutboundBlocked()) {
      return failure;
    }
    return (failure == null ? "the other member does not respond" : failure)
        + "; connections from the other member to this host work, so check whether a firewall on"
        + " either host blocks port "
        + address.port()
        + " in one direction";
  }

  /**
   * Returns why the local member is not part of its cluster, or null if no reason is known. See
   * {@link ReplicatedLog#outside}.
   */
  @Nullable String outside() {
    String self = config.member();
    if (!membership.inside()) {
      return self
          + " was removed from the cluster and no longer replicates; to add it again, run"
          + " `ssyncdctl member add "
          + self
          + " "
          + config.self().text()
          + "` on a current member";
    }
    String refused = transport.outside();
    if (refused == null || embedding.view().leader() != null) {
      return admission.waiting();
    }
    if (transport.gone()) {
      return refused
          + "; this member's former cluster "
          + config.cluster()
          + " no longer exists; to join the new cluster, restart this member with an empty"
          + " directory in place of "
          + config.directory();
    }
    return refused
        + "; this host was removed or has not been added yet; to add it, run `ssyncdctl member add "
        + self
        + " "
        + config.self().text()
        + (config.self().witness() ? " --witness" : "")
        + "` on a current member";
  }

  private void seen(View view) {
    lastView = view;
    line.leaderChanged();
    leaderLog.update(view);
    announcer.announce(view);
  }

  /**
   * Returns whether the given leader was in contact so recently that no pre-vote against it could
   * have succeeded.
   */
  private boolean isInContact(String leader) {
    Duration window = LeaderStickiness.window(config.electionTimeout(), config.heartbeat());
    return leader.equals(config.member())
        ? heard.majorityWithin(embedding.voters(), leader, config.electionTimeout())
        : heard.within(leader, window);
  }

  private void handOver() {
    new LeadershipTransfer(config, this).handOver(HAND_OVER);
  }

  private void halted(String why) {
    try {
      announcer.halted(why);
    } finally {
      end("the Raft log has halted: " + why);
    }
  }

  LogStatus status() {
    return status.status();
  }

  List<LogMember> members() {
    return status.members();
  }

  Map<String, Long> counters() {
    Map<String, Long> all = new LinkedHashMap<>();
    counters.snapshot().forEach((name, count) -> all.put("log_" + name, count));
    transport.counters().snapshot().forEach((name, count) -> all.put("net_" + name, count));
    return all;
  }

  List<LogWarning> warnings() {
    List<LogWarning> all = new ArrayList<>(transport.warnings());
    space.low().ifPresent(text -> all.add(new LogWarning("disk-low", text)));
    List<String> blocked = peers.inboundBlocked();
    if (!blocked.isEmpty()) {
      all.add(
          new LogWarning(
              "inbound-blocked",
              String.join(" and ", blocked)
                  + " cannot connect to this host on port "
                  + config.self().port()
                  + ", although connections in the opposite direction work. Replication or the next"
                  + " election can fail. Allow that TCP port in the firewalls of this host and of"
                  + " each member named here."));
    }
    return all;
  }

  boolean hasEnded() {
    return ended.get();
  }

  /**
   * Stops all components, unless they are already stopped. On return, the port and directory are
   * free for reuse, even if another thread started the shutdown after a fatal error.
   */
  void end(String why) {
    stopOnce(why, () -> embedding.stop(STOP));
  }

  /** Like {@link #end}, but aborts the Raft server instead of shutting it down cleanly. */
  void abort(String why) {
    stopOnce(why, () -> embedding.abort(STOP));
  }

  private void stopOnce(String why, Runnable stopServer) {
    synchronized (ended) {
      if (ended.compareAndSet(false, true)) {
        takeApart(why, stopServer);
      }
    }
  }

  private void takeApart(String why, Runnable stopServer) {
    Throwable unused =
        new Ending("the Raft log of " + config.member())
            .step("the pending requests", () -> line.close(why))
            .step("the member probes", peers::stop)
            .step("the membership change client", changeClient::stop)
            .step("the join procedure", admission::stop)
            .step("the Raft server", stopServer::run)
            .step("the network transport", () -> transport.stop(STOP))
            .step("the probe thread", peersThread::shutdownNow)
            .step("the proposal thread", lineThread::shutdown)
            .step("the disk sync thread", syncThread::shutdown)
            .step("the vote and acknowledgement files", ledgers::close)
            .step("the listener thread", listenerThread::shutdown)
            .done();
    log.info("{} stopped: {}.", config.member(), why);
  }

  private static ScheduledExecutorService thread(String name) {
    ScheduledThreadPoolExecutor thread =
        new ScheduledThreadPoolExecutor(1, Threads.daemonFactory(name));
    thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    thread.setContinueExistingPeriodicTasksAfterShutdownPolicy(false);
    thread.setRemoveOnCancelPolicy(true);
    return thread;
  }
}
