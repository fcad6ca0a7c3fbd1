package io.ssyncd.log.atomix;

import io.atomix.cluster.ClusterMembershipService;
import io.atomix.cluster.MemberId;
import io.atomix.primitive.PrimitiveTypeRegistry;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.impl.RaftServiceManager;
import io.atomix.protocols.raft.protocol.RaftServerProtocol;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.snapshot.SnapshotStore;
import io.atomix.protocols.raft.storage.system.MetaStore;
import io.atomix.protocols.raft.utils.LoadMonitor;
import io.atomix.utils.concurrent.SingleThreadContext;
import io.atomix.utils.concurrent.ThreadContext;
import io.atomix.utils.concurrent.ThreadContextFactory;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.atomix.disk.VoteLedger;
import io.ssyncd.log.atomix.storage.ChecksummedRaftConfigurationStore;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import io.ssyncd.log.atomix.storage.DurabilityTrackingLogWriter;
import io.ssyncd.log.atomix.storage.FastSeekingRaftLog;
import io.ssyncd.log.atomix.storage.SnapshotTaker;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import org.jspecify.annotations.Nullable;

/**
 * An Atomix Raft context that replaces Atomix's storage with ssyncd's own: {@link VoteLedger} for
 * votes, {@link CrashSafeSnapshotStore} for snapshots, and {@link
 * ChecksummedRaftConfigurationStore} for the membership.
 *
 * <p>Snapshots are taken by {@link SnapshotTaker} and not by Atomix. Atomix would take one every 10
 * s when a segment is compactable, hold it in memory for another 10 to 20 s, and keep it even if it
 * is incomplete. To prevent that, this context always reports high load, under which Atomix
 * postpones snapshots unless the disk is almost full.
 *
 * <p>Atomix asks this context for the previous vote before it grants another vote. Each vote is
 * stored before this member responds to the candidate or requests votes for itself (Raft paper,
 * Figure 2). Pre-votes are not stored.
 */
public final class ServerContext extends RaftContext {
  private static final long MAX_USUAL_COMMIT_STEP = 1000;

  /**
   * A load monitor that always reports high load. This suppresses Atomix's automatic snapshots,
   * which Atomix postpones under high load. The monitor's constructor requires a thread, but the
   * monitor does not need it later, so the thread is closed immediately.
   */
  private final LoadMonitor highLoadMonitor;

  private final VoteLedger votes;
  private final FatalErrorHandler halt;
  private final FlushMonitor flushes;
  private final @Nullable FastSeekingRaftLog log;
  private final @Nullable DurabilityTrackingLogWriter writer;
  private final @Nullable CrashSafeSnapshotStore snapshots;
  private final @Nullable ChecksummedRaftConfigurationStore members;
  private @Nullable MetaStore replacedMetaStore;
  private @Nullable Runnable commitListener;
  private @Nullable Runnable leaderLostListener;

  /** When the current term was stored, or null if this process loaded it from disk. */
  private @Nullable Long termStartNanos;

  private long lastTermWithLeader;

  ServerContext(
      String name,
      MemberId self,
      ClusterMembershipService membership,
      RaftServerProtocol protocol,
      RaftStorage storage,
      PrimitiveTypeRegistry types,
      ThreadContextFactory threads,
      VoteLedger votes,
      DurabilityTrackingLogWriter.LogWriteComponents guards) {
    super(name, self, membership, protocol, storage, types, threads, true);
    this.votes = votes;
    this.halt = guards.fatalErrorHandler();
    this.flushes = guards.flushes();
    this.log = new FastSeekingRaftLog(super.getLog());
    try {
      this.writer =
          new DurabilityTrackingLogWriter(
              super.getLogWriter(), getLogReader(), this::getCommitIndex, guards);
    } catch (IOException e) {
      close();
      throw new UncheckedIOException(e);
    }
    Path directory = storage.directory().toPath();
    this.snapshots =
        new CrashSafeSnapshotStore(storage, () -> SegmentFiles.syncDirectory(directory), halt);
    this.members = new ChecksummedRaftConfigurationStore(storage);
    replaceMetaStore(members);
    ThreadContext idle = new SingleThreadContext("raft-load-" + name);
    highLoadMonitor = new AlwaysHighLoadMonitor(idle);
    idle.close();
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
  void setLeaderLostListener(Runnable listener) {
    leaderLostListener = listener;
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
  boolean isAwaitingSlowVotes() {
    return lastTermWithLeader != getTerm() && isTermYoungerThan(flushes.timers().allowance());
  }

  /** Call it on the Raft thread. */
  boolean isTermYoungerThan(Duration age) {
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

  void setLogObserver(DurabilityTrackingLogWriter.Observer observer) {
    Objects.requireNonNull(writer).setObserver(observer);
  }

  @Override
  public long setCommitIndex(long commitIndex) {
    if (commitIndex - getCommitIndex() > MAX_USUAL_COMMIT_STEP) {
      skipEntriesBeforeLogStart();
    }
    long previous = super.setCommitIndex(commitIndex);
    if (commitIndex > previous && commitListener != null) {
      commitListener.run();
    }
    return previous;
  }

  /**
   * Stops Atomix from queueing a task for every index that a snapshot has replaced. A member that
   * joins a cluster with a hundred million past entries would run out of memory.
   */
  private void skipEntriesBeforeLogStart() {
    try {
      Field enqueued = RaftServiceManager.class.getDeclaredField("lastEnqueued");
      enqueued.setAccessible(true);
      long beforeLog = getLogReader().getFirstIndex() - 1;
      enqueued.setLong(
          getServiceManager(), Math.max(beforeLog, enqueued.getLong(getServiceManager())));
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
  }

  @Override
  public LoadMonitor getLoadMonitor() {
    return highLoadMonitor;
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
      throw halt.halt("cannot write this member's vote to disk: " + e, e);
    }
    // Atomix throws for a candidate that was added while this member was down.
    if (getCluster().getMember(candidate) != null) {
      super.setLastVotedFor(candidate);
    }
  }

  private static final class AlwaysHighLoadMonitor extends LoadMonitor {
    AlwaysHighLoadMonitor(ThreadContext thread) {
      super(1, 1, thread);
    }

    @Override
    public void recordEvent() {}

    @Override
    public boolean isUnderHighLoad() {
      return true;
    }
  }
}
