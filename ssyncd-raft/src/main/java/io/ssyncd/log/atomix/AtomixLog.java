package io.ssyncd.log.atomix;

import io.ssyncd.log.Committed;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.client.PendingOperation;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.peers.RaftPeer;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.storage.DiskSpaceMonitor.InitialPause;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.atomix.storage.SegmentFileSyncer;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.internal.InitialState;
import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.internal.SnapshotCheck;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Implements the replicated log on Atomix Raft 3.1.12. Other classes in this package enforce the
 * Raft guarantees that Atomix does not, and each documents the defect that it works around.
 */
public final class AtomixLog implements ReplicatedLog {
  private static final Duration CLOSE_TRANSFER_TIMEOUT = Duration.ofSeconds(2);

  private static final LogStatus NOT_STARTED =
      new LogStatus(Role.INACTIVE, null, 0, 0, 0, /* quorum= */ false);
  private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(5);

  private final LogConfig config;
  private final AtomixTuning tuning;
  private final LogOpener opener;
  private final AtomicBoolean startCalled = new AtomicBoolean();
  private volatile @Nullable LocalRaftMember localMember;
  private volatile @Nullable InitialState backup;
  private volatile @Nullable InitialPause initialPause;
  private volatile byte[] statusMessage = new byte[0];
  private volatile Comparator<LogMember> successorRanking = LeadershipTransfer.BY_NAME;
  private volatile @Nullable Questions requestHandler;
  private volatile SnapshotCheck snapshotCheck = SnapshotCheck.NONE;

  /** Creates a log with the default tuning. */
  public AtomixLog(LogConfig config) {
    this(config, AtomixTuning.defaults());
  }

  /**
   * Creates a log with custom tuning.
   *
   * @hidden
   */
  public AtomixLog(LogConfig config, AtomixTuning tuning) {
    this(config, tuning, NetworkFaultInjector.ALLOW_ALL, createFsyncTargetIfEnabled(config));
  }

  /**
   * Creates a log in which a test can inject network and disk faults.
   *
   * @hidden
   */
  public AtomixLog(
      LogConfig config,
      AtomixTuning tuning,
      NetworkFaultInjector partitionFilter,
      LogSyncer.@Nullable FsyncTarget disk) {
    this.config = config;
    this.tuning = tuning;
    this.opener = new LogOpener(config, tuning, partitionFilter, disk);
  }

  private static LogSyncer.@Nullable FsyncTarget createFsyncTargetIfEnabled(LogConfig config) {
    return config.durability() == Durability.FSYNC
        ? new SegmentFileSyncer(config.directory(), LogFiles.PREFIX)
        : null;
  }

  @Override
  public int maxEntryBytes() {
    return LogFiles.MAX_ENTRY_BYTES - LogFiles.ENVELOPE_BYTES;
  }

  /**
   * @hidden
   */
  @Override
  public boolean isEmpty() {
    return opener.isEmpty();
  }

  /**
   * @hidden
   */
  @Override
  public void restoreFrom(InitialState state) {
    backup = state;
  }

  /**
   * Makes {@link #start} pause the log, which then writes nothing until its disk works again.
   *
   * @hidden
   */
  public void startPaused(String writeFailure, Duration minimum) {
    initialPause = new InitialPause(writeFailure, minimum);
  }

  /**
   * Returns the reason for the halt if a write or a sync has failed, and otherwise null.
   *
   * @hidden
   */
  public @Nullable String writeFailure() {
    LocalRaftMember member = localMember;
    return member == null ? null : member.writeFailure();
  }

  @Override
  public Optional<String> identity() {
    return Optional.ofNullable(localMember)
        .map(LocalRaftMember::identity)
        .map(ClusterIdentity::text);
  }

  /**
   * @hidden
   */
  @Override
  public long restoredIndex() {
    return Optional.ofNullable(localMember)
        .map(LocalRaftMember::identity)
        .map(ClusterIdentity::restoredIndex)
        .orElse(0L);
  }

  /**
   * @hidden
   */
  @Override
  public void checkBeforeStart() throws LogRefusedException {
    opener.checkBeforeStart();
  }

  /**
   * @hidden
   */
  @Override
  public boolean isOutdated(String other) {
    LocalRaftMember member = localMember;
    return member != null && member.transport.isOutdated(other);
  }

  @Override
  public void start(StateMachine machine, LogListener listener) throws LogRefusedException {
    if (!startCalled.compareAndSet(false, true)) {
      throw new IllegalStateException("the Raft log was already started");
    }
    LocalRaftMember member = opener.open(machine, listener, backup, initialPause);
    member.peers.setLocalStatusMessage(statusMessage);
    member.successorRanking = successorRanking;
    member.raftServer.catchUp.setSnapshotCheck(snapshotCheck);
    localMember = member;
    Questions registeredHandler = requestHandler;
    if (registeredHandler != null) {
      member.directRequests.registerHandler(registeredHandler);
    }
    try {
      member.start();
    } catch (RuntimeException | TimeoutException e) {
      member.stopAbruptly("startup failed");
      throw new LogRefusedException(
          "The Raft log in " + config.directory() + " failed to start: " + e, e);
    }
  }

  /**
   * Returns the member list stored in a log directory, or an empty map if none is stored.
   *
   * @throws UncheckedIOException if the file is unreadable or corrupt; the message explains how to
   *     recover
   * @hidden
   */
  public static SortedMap<String, LogConfig.MemberAddress> knownMembers(Path directory) {
    return LogOpener.knownMembers(directory);
  }

  @Override
  public CompletableFuture<Committed> propose(byte[] entry) {
    LocalRaftMember member = localMember;
    if (entry.length > maxEntryBytes()) {
      if (member != null) {
        member.counters.tooLarge.increment();
      }
      throw new IllegalArgumentException(
          "the log entry has " + entry.length + " bytes, but the limit is " + maxEntryBytes());
    }
    if (member == null) {
      return logNotRunningFailure();
    }
    // The log keeps its newest entry in memory, so a reused array would corrupt a follower's
    // log after the commit.
    return member
        .submit(PendingOperation.forProposal(entry.clone(), tuning.proposalTimeout()))
        .thenApply(done -> new Committed(done.index(), Outcome.ofCode(done.result()[0] & 0xff)));
  }

  @Override
  public CompletableFuture<Long> barrier() {
    LocalRaftMember member = localMember;
    if (member == null) {
      return logNotRunningFailure();
    }
    // Commit a no-op instead of using Atomix's linearizable query. A new Atomix leader serves
    // queries before it has applied its predecessor's entries, which violates section 8 of the Raft
    // paper.
    return member
        .submit(PendingOperation.forReadBarrier(tuning.proposalTimeout()))
        .thenCompose(
            done ->
                member
                    .proposals
                    .applied
                    .whenApplied(ByteBuffer.wrap(done.result()).getLong())
                    .orTimeout(tuning.proposalTimeout().toMillis(), TimeUnit.MILLISECONDS))
        .exceptionallyCompose(
            error -> CompletableFuture.failedFuture(toUnavailableException(error)));
  }

  private static LogUnavailableException toUnavailableException(Throwable error) {
    Throwable cause = FailureCause.unwrap(error);
    return cause instanceof LogUnavailableException known
        ? known
        : new LogUnavailableException(
            "this member is too far behind the leader to serve an up-to-date read", cause);
  }

  /**
   * @hidden
   */
  @Override
  public CompletableFuture<Void> erase(long index) {
    LocalRaftMember member = runningMember();
    return member == null ? logNotRunningFailure() : member.raftServer.erase(index);
  }

  @Override
  public CompletableFuture<Void> snapshot() {
    LocalRaftMember member = runningMember();
    return member == null ? logNotRunningFailure() : member.raftServer.takeSnapshot();
  }

  @Override
  public CompletableFuture<Void> transfer(String successor) {
    LocalRaftMember member = runningMember();
    if (member == null) {
      return logNotRunningFailure();
    }
    if (!member.isMember(successor)) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(successor + " is not a member of this cluster"));
    }
    return new LeadershipTransfer(member)
        .transferTo(successor, TRANSFER_TIMEOUT.plus(slowDiskAllowance()));
  }

  /**
   * @hidden
   */
  @Override
  public void setAnnounceEveryCommit(boolean enabled) {
    LocalRaftMember member = localMember;
    if (member != null) {
      member.raftServer.setAnnounceEveryCommit(enabled);
    }
  }

  /**
   * @hidden
   */
  @Override
  public boolean wasElectedByFailover() {
    LocalRaftMember member = localMember;
    return member != null && !member.raftServer.hasRecentlyRequestedLeadership();
  }

  @Override
  public CompletableFuture<Void> addMember(String name, LogConfig.MemberAddress address) {
    return changeMembership(
        new MemberListChange.AddOrUpdateMember(name, address), /* force= */ false);
  }

  @Override
  public CompletableFuture<Void> removeMember(String name, boolean force) {
    return changeMembership(new MemberListChange.RemoveMember(name), force);
  }

  private CompletableFuture<Void> changeMembership(MemberListChange change, boolean force) {
    LocalRaftMember member = runningMember();
    if (member == null) {
      return logNotRunningFailure();
    }
    try {
      // Encoding checks the lengths of the name and the host.
      return member.cluster.changeMembership(MemberListChange.decode(change.encode()), force);
    } catch (IllegalArgumentException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * @hidden
   */
  @Override
  public LogCursor read() {
    LocalRaftMember member = runningMember();
    return new AtomixLogCursor(
        member == null ? null : member.raftServer,
        tuning.proposalTimeout(),
        EmbeddedRaftServer::commitIndex);
  }

  /**
   * @hidden
   */
  @Override
  public void replayStoredEntries(StateMachine target) throws IOException, InterruptedException {
    LocalRaftMember member = runningMember();
    if (member == null) {
      throw new IOException("the Raft log is not running");
    }
    new StoredLogReplay(member.raftServer, tuning.proposalTimeout()).applyTo(target);
  }

  /**
   * @hidden
   */
  @Override
  public @Nullable String outside() {
    LocalRaftMember member = runningMember();
    return member == null ? null : member.cluster.describeWhyNotInCluster();
  }

  /**
   * @hidden
   */
  @Override
  public boolean isRefusedByBalancer() {
    LocalRaftMember member = runningMember();
    return member != null && member.cluster.isRefusedByBalancer();
  }

  /**
   * @hidden
   */
  @Override
  public @Nullable String failure(String other) {
    LocalRaftMember member = runningMember();
    return member == null ? null : member.cluster.connectionFailure(other);
  }

  /**
   * @hidden
   */
  @Override
  public @Nullable Duration timeSinceLastContact(String other) {
    LocalRaftMember member = localMember;
    RaftPeer peer = member == null ? null : member.peers.peer(other);
    return peer == null ? null : peer.timeSinceLastResponse();
  }

  @Override
  public LogStatus status() {
    LocalRaftMember member = localMember;
    return member == null ? NOT_STARTED : member.status();
  }

  /**
   * @hidden
   */
  @Override
  public boolean isPaused() {
    LocalRaftMember member = localMember;
    return member != null && member.isPaused();
  }

  @Override
  public ReplicaState replicaState() {
    LocalRaftMember member = localMember;
    return member == null ? ReplicaState.INCOMPLETE : member.replicaState();
  }

  /**
   * @hidden
   */
  @Override
  public Duration stalled() {
    LocalRaftMember member = runningMember();
    return member == null ? Duration.ZERO : member.raftServer.timeSinceRaftThreadWasActive();
  }

  /**
   * @hidden
   */
  @Override
  public List<LogMember> members() {
    LocalRaftMember member = localMember;
    if (member != null) {
      return member.members();
    }
    return config.members().entrySet().stream()
        .map(each -> logMemberFromConfig(each.getKey(), each.getValue()))
        .toList();
  }

  /**
   * Builds a member's status from the configuration alone, for use while the log is not running.
   * Every other member is reported as an unreachable follower.
   */
  private LogMember logMemberFromConfig(String name, LogConfig.MemberAddress address) {
    boolean self = name.equals(config.member());
    return new LogMember(
        name,
        address.text(),
        address.witness(),
        /* voter= */ true,
        self ? Role.INACTIVE : Role.FOLLOWER,
        /* reachable= */ self,
        null,
        null);
  }

  /**
   * @hidden
   */
  @Override
  public LogFigures figures() {
    return new LogFiles(config).diskUsage();
  }

  /**
   * @hidden
   */
  @Override
  public Duration longestFlush() {
    LocalRaftMember member = localMember;
    return member == null ? Duration.ZERO : member.flushes.longestFlush();
  }

  /**
   * @hidden
   */
  @Override
  public Duration slowDiskAllowance() {
    LocalRaftMember member = localMember;
    return member == null ? Duration.ZERO : member.flushes.timers().operationAllowance();
  }

  /**
   * @hidden
   */
  @Override
  public Map<String, Long> counters() {
    LocalRaftMember member = localMember;
    return member == null ? Map.of() : member.counters();
  }

  @Override
  public List<LogWarning> warnings() {
    LocalRaftMember member = localMember;
    return member == null ? List.of() : member.warnings();
  }

  /**
   * @hidden
   */
  @Override
  public void publish(byte[] newStatusMessage) {
    if (newStatusMessage.length > MAX_NOTICE_BYTES) {
      throw new IllegalArgumentException(
          "the member status message has "
              + newStatusMessage.length
              + " bytes, but the limit is "
              + MAX_NOTICE_BYTES);
    }
    statusMessage = newStatusMessage.clone();
    LocalRaftMember member = localMember;
    if (member != null) {
      member.peers.setLocalStatusMessage(newStatusMessage);
    }
  }

  /**
   * @hidden
   */
  @Override
  public void setSnapshotCheck(SnapshotCheck check) {
    snapshotCheck = check;
  }

  /**
   * @hidden
   */
  @Override
  public void preferHeirs(Comparator<LogMember> newRanking) {
    successorRanking = newRanking;
    LocalRaftMember member = localMember;
    if (member != null) {
      member.successorRanking = newRanking;
    }
  }

  /**
   * @hidden
   */
  @Override
  public CompletableFuture<byte[]> ask(String other, byte[] request) {
    LocalRaftMember member = runningMember();
    if (member == null) {
      return logNotRunningFailure();
    }
    if (other.equals(config.member()) || !member.isMember(other)) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(other + " is not one of the other members of this cluster"));
    }
    return member.directRequests.sendRequest(other, request);
  }

  /**
   * @hidden
   */
  @Override
  public void send(String other, byte[] message) {
    LocalRaftMember member = runningMember();
    if (member != null && member.isMember(other)) {
      member.directRequests.send(other, message);
    }
  }

  /**
   * @hidden
   */
  @Override
  public void answer(Questions handler) {
    requestHandler = handler;
    LocalRaftMember member = runningMember();
    if (member != null) {
      member.directRequests.registerHandler(handler);
    }
  }

  @Override
  public void close() {
    LocalRaftMember member = localMember;
    if (member == null) {
      return;
    }
    try {
      if (!member.isStopped()) {
        new LeadershipTransfer(member).transferToBestSuccessor(CLOSE_TRANSFER_TIMEOUT);
      }
    } finally {
      member.stop("the Raft log is closed");
    }
  }

  /**
   * Stops immediately without a leadership transfer, to simulate a process crash in tests and
   * demonstrations.
   *
   * @hidden
   */
  public void abort() {
    LocalRaftMember member = localMember;
    if (member != null) {
      member.stopAbruptly("the Raft log was stopped without a clean shutdown");
    }
  }

  private @Nullable LocalRaftMember runningMember() {
    LocalRaftMember member = localMember;
    return member == null || member.isStopped() ? null : member;
  }

  private static <T> CompletableFuture<T> logNotRunningFailure() {
    return CompletableFuture.failedFuture(
        new LogUnavailableException("the Raft log is not running"));
  }
}
