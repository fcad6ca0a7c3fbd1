package io.ssyncd.log.atomix.server;

import io.atomix.cluster.ClusterMembershipService;
import io.atomix.cluster.MemberId;
import io.atomix.primitive.PrimitiveId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.impl.RaftServiceManager;
import io.atomix.protocols.raft.protocol.RaftServerProtocol;
import io.atomix.protocols.raft.session.RaftSession;
import io.atomix.protocols.raft.session.RaftSessionRegistry;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.snapshot.SnapshotStore;
import io.atomix.protocols.raft.storage.system.MetaStore;
import io.atomix.utils.concurrent.SingleThreadContext;
import io.atomix.utils.concurrent.ThreadContextFactory;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.disk.VoteLedger;
import io.ssyncd.log.atomix.guard.AtomixLeaderInternals;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.atomix.storage.ChecksummedRaftConfigurationStore;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import io.ssyncd.log.atomix.storage.DiskSpaceMonitor;
import io.ssyncd.log.atomix.storage.DurabilityGate;
import io.ssyncd.log.atomix.storage.DurabilityTrackingLogWriter;
import io.ssyncd.log.atomix.storage.EntryApplier;
import io.ssyncd.log.atomix.storage.SegmentedRaftLog;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Objects;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import org.jspecify.annotations.Nullable;

/**
 * An Atomix Raft context that leaves only elections, log replication and client sessions to Atomix.
 * {@link SegmentedRaftLog}, {@link CrashSafeSnapshotStore}, {@link VoteLedger} and {@link
 * ChecksummedRaftConfigurationStore} replace its storage. {@link DurabilityGate} admits each
 * commit, and {@link EntryApplier} feeds the state machine.
 *
 * <p>Atomix asks this context for the previous vote before it grants another vote. Each vote is
 * stored before this member responds to the candidate or requests votes for itself (Raft paper,
 * Figure 2). Pre-votes are not stored.
 */
public final class ServerContext extends RaftContext {

  private final VoteLedger votes;
  private final FatalErrorHandler halt;
  private final FlushMonitor flushes;
  private final DiskSpaceMonitor space;
  private final DurabilityGate durability;
  private final EntryApplier applier;
  private final RaftSessionRegistry clientSessions = new ClientSessions();
  private final AtomixLeaderInternals leaderInternals = new AtomixLeaderInternals(this);
  private final @Nullable SegmentedRaftLog log;
  private final @Nullable RaftLogReader reader;
  private final @Nullable DurabilityTrackingLogWriter writer;
  private final @Nullable CrashSafeSnapshotStore snapshots;
  private final @Nullable ChecksummedRaftConfigurationStore members;
  private @Nullable MetaStore replacedMetaStore;
  private @Nullable Runnable commitListener;
  private @Nullable Runnable leaderLostListener;

  /** When the current term was stored, or null if this process loaded it from disk. */
  private @Nullable Long termStartNanos;

  private long lastTermWithLeader;
  private long leaderCommitIndex;

  public ServerContext(
      String name,
      MemberId self,
      ClusterMembershipService membership,
      RaftServerProtocol protocol,
      RaftStorage storage,
      StateMachineServiceType types,
      ThreadContextFactory threads,
      VoteLedger votes,
      DurabilityTrackingLogWriter.LogWriteComponents guards) {
    super(name, self, membership, protocol, storage, types, threads, true);
    this.votes = votes;
    this.halt = guards.fatalErrorHandler();
    this.flushes = guards.flushes();
    this.space = guards.space();
    this.durability = guards.durability();
    // The superclass has opened the same files with Atomix's journal.
    super.getLog().close();
    try {
      this.log = new SegmentedRaftLog(this, super.getLog(), guards);
      this.writer = new DurabilityTrackingLogWriter(log, this::getCommitIndex, guards);
      this.members = new ChecksummedRaftConfigurationStore(storage, halt);
    } catch (IOException | ReflectiveOperationException | FatalErrorHandler.HaltedError e) {
      close();
      throw new IllegalStateException(e.getMessage(), e);
    }
    replaceMetaStore(members);
    ChecksummedRaftConfigurationStore termStore = members;
    writer.repairFiles(
        () -> {
          if (getTerm() > 0) {
            termStore.writeTerm(getTerm());
          }
          votes.rewrite();
        });
    this.reader = log.openReader(1);
    getCluster().getRemoteMemberStates().forEach(member -> member.resetState(getLog()));
    Path directory = storage.directory().toPath();
    this.snapshots =
        new CrashSafeSnapshotStore(
            storage, () -> AtomicFile.syncDirectory(directory), guards.counters());
    this.applier =
        new EntryApplier(
            this, super.getServiceManager().executor(), threads, types.stateMachineAdapter(), halt);
    discardCancelledTimers();
  }

  /** Atomix stores terms and votes through its private field, and not through the getter. */
  private void replaceMetaStore(MetaStore store) {
    try {
      MetaStore original = super.getMetaStore();
      Field meta = RaftContext.class.getDeclaredField("meta");
      meta.setAccessible(true);
      meta.set(this, store);
      replacedMetaStore = original;
    } catch (ReflectiveOperationException e) {
      store.close();
      close();
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
  }

  /**
   * Removes cancelled timers from the Raft thread's queue. A follower cancels its election timer on
   * every append, and each cancelled timer would otherwise still wake the thread.
   */
  private void discardCancelledTimers() {
    try {
      Field executor = SingleThreadContext.class.getDeclaredField("executor");
      executor.setAccessible(true);
      ((ScheduledThreadPoolExecutor) executor.get(getThreadContext()))
          .setRemoveOnCancelPolicy(true);
    } catch (ReflectiveOperationException e) {
      close();
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
  }

  /**
   * Sets the listener that runs on the Raft thread when the term changes or the leader becomes
   * unknown. Atomix announces neither.
   */
  public void setLeaderLostListener(Runnable listener) {
    leaderLostListener = listener;
  }

  /** Keeps a timer or a late response from giving a paused member a role. */
  @Override
  public void transition(RaftServer.Role role) {
    super.transition(space.isPaused() ? RaftServer.Role.INACTIVE : role);
  }

  @Override
  public void setLeader(@Nullable MemberId leader) {
    boolean lost = leader == null && getLeader() != null;
    if (leader != null) {
      lastTermWithLeader = getTerm();
    }
    super.setLeader(leader);
    if (lost) {
      notifyLeaderLost();
    }
  }

  @Override
  public void setTerm(long term) {
    if (term > getTerm()) {
      flushes.measure(1, () -> super.setTerm(term));
      termStartNanos = System.nanoTime();
      notifyLeaderLost();
    }
  }

  /**
   * Returns a longer timeout to a candidate while disks are slow. Its vote requests then time out
   * before it starts another term, which would discard the votes that are being stored.
   */
  @Override
  public Duration getElectionTimeout() {
    return getRole() == RaftServer.Role.CANDIDATE
        ? super.getElectionTimeout().plus(flushes.timers().operationAllowance())
        : super.getElectionTimeout();
  }

  /**
   * Returns whether slow disks may still be storing the votes of the current term. Another election
   * would then only discard them. Call it on the Raft thread.
   */
  public boolean isAwaitingSlowVotes() {
    return lastTermWithLeader != getTerm() && isTermYoungerThan(flushes.timers().allowance());
  }

  /** Call it on the Raft thread. */
  public boolean isTermYoungerThan(Duration age) {
    return termStartNanos != null && System.nanoTime() - termStartNanos < age.toNanos();
  }

  private void notifyLeaderLost() {
    if (leaderLostListener != null) {
      // Atomix is in the middle of a state change, so let it finish first.
      getThreadContext().execute(leaderLostListener);
    }
  }

  /** Sets the listener that runs on the Raft thread whenever the commit index advances. */
  public void setCommitListener(Runnable listener) {
    commitListener = listener;
  }

  public void setLogObserver(DurabilityTrackingLogWriter.Observer observer) {
    Objects.requireNonNull(writer).setObserver(observer);
  }

  /** Atomix calls this with the commit index of every append request that it accepts. */
  @Override
  public void setFirstCommitIndex(long index) {
    leaderCommitIndex = Math.max(leaderCommitIndex, index);
    super.setFirstCommitIndex(index);
  }

  /** Returns whether this member has every entry that a leader has reported as committed. */
  public boolean hasAllReportedCommits() {
    return getCommitIndex() >= leaderCommitIndex;
  }

  @Override
  public long setCommitIndex(long commitIndex) {
    long previous = getCommitIndex();
    if (commitIndex > previous
        && durability.admitCommit(this, commitIndex, leaderInternals::commitUpTo)) {
      super.setCommitIndex(commitIndex);
      if (commitListener != null) {
        commitListener.run();
      }
      applier.advance();
    }
    return previous;
  }

  /**
   * Atomix lists the sessions for each applied entry, and its own registry builds a hash set from a
   * stream.
   */
  private static final class ClientSessions extends RaftSessionRegistry {
    @Override
    public Collection<RaftSession> getSessions(PrimitiveId service) {
      return Lists.filter(
          getSessions(),
          session ->
              session.getService().serviceId().equals(service) && session.getState().active());
    }
  }

  @Override
  public RaftSessionRegistry getSessions() {
    return clientSessions;
  }

  @Override
  public RaftServiceManager getServiceManager() {
    return applier;
  }

  @Override
  public RaftLogReader getLogReader() {
    return reader == null ? super.getLogReader() : reader;
  }

  @Override
  public RaftLog getLog() {
    return log == null ? super.getLog() : log;
  }

  @Override
  public RaftLogWriter getLogWriter() {
    // The writer field is still null when the superclass constructor calls this method. Return
    // Atomix's default log writer in that case.
    return writer == null ? super.getLogWriter() : writer;
  }

  @Override
  public SnapshotStore getSnapshotStore() {
    return snapshots == null ? super.getSnapshotStore() : snapshots;
  }

  @Override
  public MetaStore getMetaStore() {
    return members == null ? super.getMetaStore() : members;
  }

  @Override
  public void close() {
    getLog().close();
    getSnapshotStore().close();
    super.close();
    if (replacedMetaStore != null) {
      replacedMetaStore.close();
    }
  }

  @Override
  public @Nullable MemberId getLastVotedFor() {
    String candidate = votes.votedFor(getTerm());
    return candidate == null ? null : MemberId.from(candidate);
  }

  @Override
  public void setLastVotedFor(MemberId candidate) {
    long term = getTerm();
    try {
      if (!votes.tryRecordVote(term, candidate.id())) {
        String reason = "this member was about to vote twice in term " + term;
        throw halt.halt(reason, new IllegalStateException(reason));
      }
    } catch (IOException e) {
      throw halt.haltForFailedWrite("cannot write this member's vote to disk: " + e, e);
    }
    // Atomix throws for a candidate that was added while this member was down.
    if (getCluster().getMember(candidate) != null) {
      super.setLastVotedFor(candidate);
    }
  }
}
