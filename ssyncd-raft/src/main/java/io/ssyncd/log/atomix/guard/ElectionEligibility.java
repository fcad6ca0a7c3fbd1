package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.storage.log.entry.ConfigurationEntry;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import io.ssyncd.log.collect.Lists;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Decides whether this member has joined its cluster, may vote, and may stand for election. It also
 * gives {@link SafetyEnforcingRaftProtocol} access to the other safety checks on Raft messages,
 * such as {@link StaleResponseFilter}. The methods that return futures may be called from any
 * thread, and do their work on the Raft thread.
 */
public final class ElectionEligibility {
  public final AtomixLeaderInternals leaderInternals;
  public final LeaderHeartbeats heartbeats;
  final RaftContext context;
  final RaftConfigurationTracker configurations;
  final StaleResponseFilter staleResponses;
  final SuccessorCatchUpWaiter transferCatchUp;
  final CommitIndexNotifier commitNotifier;
  private final VotingRestrictionAfterLogLoss lostLog;
  private final LeaderStickiness stickiness;

  /**
   * @param commitNotifier sends new commit indexes to the followers
   */
  public ElectionEligibility(
      RaftContext context,
      RaftConfigurationTracker configurations,
      VotingRestrictionAfterLogLoss lostLog,
      CommitIndexNotifier commitNotifier,
      LastContactTracker lastContact) {
    this.context = context;
    this.configurations = configurations;
    this.lostLog = lostLog;

    this.staleResponses = new StaleResponseFilter(context);
    this.transferCatchUp = new SuccessorCatchUpWaiter(context, System::nanoTime);
    this.leaderInternals = new AtomixLeaderInternals(context);
    this.commitNotifier = commitNotifier;
    this.heartbeats = new LeaderHeartbeats(context, leaderInternals);
    this.stickiness = new LeaderStickiness(context, lastContact);
  }

  /** Thread-safe. */
  boolean isVotingRestricted() {
    return !lostLog.catchUpTarget().equals(LastLogPosition.EMPTY);
  }

  boolean hasJoinedCluster() {
    return configurations.hasConfiguration();
  }

  /**
   * Returns whether this member may become a candidate. Its log must not end before the last index
   * that its snapshot covers. A member that lost its data directory must also have caught up again.
   * Must be called on the Raft thread.
   */
  public boolean mayStandForElection() {
    LastLogPosition ownLastEntry = LastLogPosition.of(context);
    return ownLastEntry.index() >= snapshotIndex() && lostLog.mayStandForElection(ownLastEntry);
  }

  /**
   * Completes with a response that rejects a pre-vote if this member recently heard from its
   * leader, or with an empty result if Atomix should decide on the pre-vote.
   */
  CompletableFuture<Optional<PollResponse>> rejectPreVoteIfLeaderIsAlive() {
    return callOnRaftThread(stickiness::rejectPreVoteIfLeaderIsAlive);
  }

  public CompletableFuture<Boolean> mayVoteFor(LastLogPosition candidateLastEntry) {
    return callOnRaftThread(
        () ->
            candidateLastEntry.index() >= snapshotIndex()
                && lostLog.mayVoteFor(LastLogPosition.of(context), candidateLastEntry));
  }

  /**
   * Returns the last log index that the current snapshot covers, or 0 without a snapshot.
   *
   * <p>This member must not vote for a candidate whose log ends before that index, because those
   * entries are committed (Raft paper, section 5.4.1). Comparing the two logs is not enough,
   * because the local log can itself end before that index. That happens just after a snapshot is
   * received, or if the power fails while the log is being reset.
   */
  private long snapshotIndex() {
    return CrashSafeSnapshotStore.of(context).index();
  }

  /**
   * Makes a follower use any Raft configuration in a successful append request, without waiting for
   * the commit (Raft paper, section 6).
   *
   * @return a future that completes with the unchanged {@code response} once the configuration is
   *     in use
   */
  CompletableFuture<AppendResponse> applyAppendedRaftConfigurations(
      AppendRequest request, AppendResponse response) {
    if (response.status() != RaftResponse.Status.OK
        || !response.succeeded()
        || !Lists.any(request.entries(), ConfigurationEntry.class::isInstance)) {
      return CompletableFuture.completedFuture(response);
    }
    return callOnRaftThread(
        () -> {
          configurations.applyAppendedConfigurations(request);
          return response;
        });
  }

  /**
   * Makes a leader or candidate step down when it receives a request from another leader, unless
   * the request's term is older than its own (Raft paper, section 5.1).
   *
   * <p>Atomix omits this step for configure requests. A former leader would then adopt the newer
   * term and keep acting as a leader.
   *
   * @return a future that completes with false if the request's term is outdated, and with true
   *     otherwise
   */
  CompletableFuture<Boolean> stepDownForNewLeader(long requestTerm) {
    return callOnRaftThread(
        () -> {
          if (requestTerm < context.getTerm()) {
            return false;
          }
          RaftServer.Role role = context.getRole();
          if (role == RaftServer.Role.LEADER || role == RaftServer.Role.CANDIDATE) {
            context.setTerm(requestTerm);
            context.transition(RaftServer.Role.FOLLOWER);
          }
          return true;
        });
  }

  CompletableFuture<ConfigureResponse> reconcileAndPersistRaftConfiguration(
      ConfigureRequest request, ConfigureResponse response) {
    return callOnRaftThread(
        () -> {
          configurations.rollBackIfLeaderConfigurationIsOlder(request);
          configurations.persistConfiguration();
          return response;
        });
  }

  public <T> CompletableFuture<T> callOnRaftThread(Supplier<T> task) {
    CompletableFuture<T> done = new CompletableFuture<>();
    context
        .getThreadContext()
        .execute(
            () -> {
              try {
                done.complete(task.get());
              } catch (RuntimeException e) {
                done.completeExceptionally(e);
              }
            });
    return done;
  }
}
