package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.storage.journal.Indexed;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Decides whether this member has joined its cluster, may vote, and may stand for election. It also
 * holds the guards that {@link GuardedProtocol} uses. The methods that return futures may be called
 * from any thread, and do their work on the Raft thread.
 */
final class Standing {
  private final RaftContext context;
  private final Configurations configurations;
  private final LostLogGuard lostLog;
  private final BooleanSupplier outside;
  private final Gaps gaps;
  private final Overlap overlap;
  private final LateAnswers late;
  private final Handover handover;
  private final LeaderAppends appends;
  private final CommitNews news;
  private final LeaderStickiness stickiness;

  /**
   * @param outside whether this member has been removed from the member list
   * @param news sends new commit indexes to the followers
   */
  Standing(
      RaftContext context,
      Configurations configurations,
      LostLogGuard lostLog,
      BooleanSupplier outside,
      CommitNews news,
      HeardTimes heard) {
    this.context = context;
    this.configurations = configurations;
    this.lostLog = lostLog;
    this.outside = outside;
    this.gaps = new Gaps(context);
    this.overlap = new Overlap(context);
    this.late = new LateAnswers(context);
    this.handover = new Handover(context);
    this.appends = new LeaderAppends(context);
    this.news = news;
    this.stickiness = new LeaderStickiness(context, heard);
  }

  Configurations configurations() {
    return configurations;
  }

  Gaps gaps() {
    return gaps;
  }

  Overlap overlap() {
    return overlap;
  }

  LateAnswers late() {
    return late;
  }

  Handover handover() {
    return handover;
  }

  LeaderAppends appends() {
    return appends;
  }

  CommitNews news() {
    return news;
  }

  boolean inPlace() {
    return configurations.present();
  }

  boolean votesAlone() {
    return context.getCluster().getActiveMemberStates().isEmpty();
  }

  LastEntry end() {
    Indexed<RaftLogEntry> last = context.getLogWriter().getLastEntry();
    return last == null ? LastEntry.EMPTY : new LastEntry(last.entry().term(), last.index());
  }

  /**
   * Returns whether this member is in the member list, and its log reaches both its snapshot and
   * any catch-up target. Must be called on the Raft thread.
   */
  boolean mayStand() {
    LastEntry end = end();
    return !outside.getAsBoolean() && end.index() >= snapshotIndex() && lostLog.mayStand(end);
  }

  /**
   * Returns a rejection for a pre-vote if the leader was recently in contact, see {@link
   * LeaderStickiness#rejection}.
   */
  CompletableFuture<Optional<PollResponse>> preVoteRejection() {
    return onServer(stickiness::rejection);
  }

  CompletableFuture<Boolean> mayVote(LastEntry candidate) {
    return onServer(
        () -> candidate.index() >= snapshotIndex() && lostLog.mayVote(end(), candidate));
  }

  /**
   * Returns the index of the current snapshot, or 0 without one. A candidate's log must reach this
   * index, because the snapshot's entries are committed (Raft paper, section 5.4.1). The local log
   * can end earlier just after a snapshot is received, or after a power failure during a log reset.
   */
  private long snapshotIndex() {
    Snapshot snapshot = context.getSnapshotStore().getCurrentSnapshot();
    return snapshot == null ? 0 : snapshot.index();
  }

  /**
   * Makes a follower use a Raft configuration as soon as it is appended, without waiting for the
   * commit (Raft paper, section 6).
   */
  CompletableFuture<AppendResponse> appended(AppendRequest request, AppendResponse answer) {
    if (!ok(answer) || !answer.succeeded() || !Configurations.isIn(request.entries())) {
      return CompletableFuture.completedFuture(answer);
    }
    return onServer(
        () -> {
          configurations.takeUp(request);
          return answer;
        });
  }

  /**
   * Returns false for a leader with an outdated term. Otherwise a local leader or candidate steps
   * down (Raft paper, section 5.1). Without this, an Atomix leader that receives a configure or
   * snapshot request adopts the newer term but remains a second leader.
   */
  CompletableFuture<Boolean> follows(long term) {
    return onServer(
        () -> {
          if (term < context.getTerm()) {
            return false;
          }
          RaftServer.Role role = context.getRole();
          if (role == RaftServer.Role.LEADER || role == RaftServer.Role.CANDIDATE) {
            context.setTerm(term);
            context.transition(RaftServer.Role.FOLLOWER);
          }
          return true;
        });
  }

  CompletableFuture<ConfigureResponse> configured(
      ConfigureRequest request, ConfigureResponse answer) {
    return onServer(
        () -> {
          configurations.goBackTo(request);
          configurations.keep();
          return answer;
        });
  }

  /**
   * Handles a follower's append response on the leader. If the follower has lost its data, the
   * snapshot is sent again.
   */
  CompletableFuture<AppendResponse> answered(MemberId member, AppendResponse answer) {
    if (!ok(answer) || answer.succeeded()) {
      return CompletableFuture.completedFuture(answer);
    }
    return onServer(
        () -> {
          configurations.forgetSnapshots(member, answer.lastLogIndex());
          return answer;
        });
  }

  <T> CompletableFuture<T> onServer(Supplier<T> task) {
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

  private static boolean ok(RaftResponse answer) {
    return answer.status() == RaftResponse.Status.OK;
  }
}
