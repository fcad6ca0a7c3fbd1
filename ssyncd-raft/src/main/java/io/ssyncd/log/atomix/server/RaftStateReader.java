package io.ssyncd.log.atomix.server;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the role, leader, term, applied index and voters from the Atomix server, and converts them
 * to ssyncd's own types.
 */
public final class RaftStateReader {
  private final RaftContext context;
  private final BooleanSupplier isWaitingToJoin;
  private final LongSupplier ownSnapshotIndex;
  private final LongAccumulator highestAppliedIndex = new LongAccumulator(Math::max, 0);

  /**
   * Creates a reader for the state of the local Atomix server.
   *
   * @param isWaitingToJoin tests whether the server has started but has not joined a cluster yet
   * @param ownSnapshotIndex supplies the index of the latest snapshot that this process took
   *     itself; snapshots received from the leader do not count
   */
  public RaftStateReader(
      RaftContext context, BooleanSupplier isWaitingToJoin, LongSupplier ownSnapshotIndex) {
    this.context = context;
    this.isWaitingToJoin = isWaitingToJoin;
    this.ownSnapshotIndex = ownSnapshotIndex;
  }

  /** Returns the current role, leader and term. Must be called on the Raft thread. */
  public RaftRoleLeaderAndTerm readRoleLeaderAndTerm() {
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
      case INACTIVE -> isWaitingToJoin.getAsBoolean() ? Role.CANDIDATE : Role.INACTIVE;
    };
  }

  /**
   * Returns the index of the last log entry that this member has applied, including Raft's internal
   * entries. May be called from any thread.
   *
   * @param lastIndexAppliedToStateMachine the index of the last entry that reached the state
   *     machine. Raft's internal entries never do, so this index can be lower than the result.
   */
  public long computeLastAppliedLogIndex(long lastIndexAppliedToStateMachine) {
    long applied = context.getLastApplied();
    Snapshot snapshot = context.getSnapshotStore().getCurrentSnapshot();
    // Atomix's applied index can be ahead of the state machine. Atomix advances the index as soon
    // as it receives a snapshot from the leader, but loads that snapshot only when it applies the
    // next entry. The index is therefore reliable only if no received snapshot is waiting to be
    // loaded.
    boolean complete =
        snapshot == null
            || applied > snapshot.index()
            || snapshot.index() <= ownSnapshotIndex.getAsLong();
    // Keep the highest applied index seen so far, so that the reported index does not decrease
    // while a received snapshot is waiting to be loaded.
    highestAppliedIndex.accumulate(
        complete
            ? Math.max(applied, lastIndexAppliedToStateMachine)
            : lastIndexAppliedToStateMachine);
    return highestAppliedIndex.get();
  }

  /** Returns the names of the voting members. May be called from any thread. */
  public List<String> voters() {
    List<String> names = new ArrayList<>();
    for (RaftMember member : context.getCluster().getMembers()) {
      if (member.getType() == RaftMember.Type.ACTIVE) {
        names.add(member.memberId().id());
      }
    }
    return names;
  }
}
