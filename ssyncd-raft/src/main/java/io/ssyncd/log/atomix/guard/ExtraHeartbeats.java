package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.DeadlineTimer;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a leader in contact with its followers while disks delay the regular heartbeats. Atomix
 * sends none while an append awaits its response, which needs the disks of both members, or while a
 * flush blocks the Raft thread.
 *
 * <p>An extra heartbeat is an empty AppendEntries request with prevLogIndex 0. It cannot change a
 * follower's log or commit index, and its response acknowledges no entry. It may therefore be sent
 * from another thread, and be answered without a sync.
 *
 * <p>The heartbeats stop if no slow disk explains the silence, or if the leader's disk hangs. The
 * followers then elect another leader.
 */
public final class ExtraHeartbeats {
  private final RaftContext context;
  private final LeaderHeartbeats regular;
  private final LastContactTracker lastContact;
  private final FlushMonitor flushes;
  private final BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send;
  private final LongSupplier nanoTime;
  private final DeadlineTimer timer;
  private final Duration heartbeat;
  private final Duration checkInterval;
  private volatile @Nullable LeaderState state;

  /** When each member was sent its oldest unanswered heartbeat. Confined to the timer's thread. */
  private final Map<MemberId, Long> unansweredSinceNanos = new HashMap<>();

  private long unansweredTerm;

  private record LeaderState(AppendRequest request, List<MemberId> followers, long atNanos) {}

  /**
   * @param send sends an AppendEntries request without passing the response to Atomix
   * @param scheduler a thread that does not wait for the disk
   */
  public ExtraHeartbeats(
      RaftContext context,
      LeaderHeartbeats regular,
      LastContactTracker lastContact,
      FlushMonitor flushes,
      BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send,
      DeadlineTimer.Scheduler scheduler,
      LongSupplier nanoTime) {
    this.context = context;
    this.regular = regular;
    this.lastContact = lastContact;
    this.flushes = flushes;
    this.send = send;
    this.nanoTime = nanoTime;
    this.timer = new DeadlineTimer(scheduler, System::nanoTime, this::sendOverdueHeartbeats);
    this.heartbeat = context.getHeartbeatInterval();
    this.checkInterval =
        Collections.min(List.of(heartbeat, context.getElectionTimeout().dividedBy(5)));
  }

  /** Returns whether the response to this request acknowledges no entry. */
  static boolean acknowledgesNothing(AppendRequest request) {
    return request.prevLogIndex() == 0 && request.entries().isEmpty();
  }

  /**
   * Copies the leader's state for the timer's thread. Call it on the Raft thread, with each regular
   * heartbeat and when the role or the leader changes.
   */
  public void update() {
    if (context.getRole() != RaftServer.Role.LEADER || !context.isLeader()) {
      state = null;
      return;
    }
    state =
        new LeaderState(
            LeaderHeartbeats.emptyAppend(context, 0, 0),
            Lists.map(
                context.getCluster().getRemoteMemberStates(),
                member -> member.getMember().memberId()),
            nanoTime.getAsLong());
    timer.runWithin(checkInterval);
  }

  private void sendOverdueHeartbeats() {
    LeaderState leader = state;
    long now = nanoTime.getAsLong();
    if (leader == null || flushes.isHung() || isRaftThreadStalled(now - leader.atNanos())) {
      return;
    }
    timer.runWithin(checkInterval);
    if (unansweredTerm != leader.request().term()) {
      unansweredTerm = leader.request().term();
      unansweredSinceNanos.clear();
    }
    for (MemberId follower : leader.followers()) {
      if (regular.isOverdue(follower, now) && mayRespond(follower, now)) {
        unansweredSinceNanos.putIfAbsent(follower, now);
        // A failure needs no handling, because Atomix's own requests detect the same fault.
        var unused =
            send.apply(follower, leader.request())
                .thenAccept(response -> onResponse(follower, leader.request(), response));
      }
    }
  }

  /**
   * Returns whether the Raft thread has been silent for longer than this member's disk explains.
   */
  private boolean isRaftThreadStalled(long silenceNanos) {
    long overdue = silenceNanos - 2 * heartbeat.toNanos();
    return overdue > 0 && overdue > flushes.timers().ownAllowance().toNanos();
  }

  /**
   * Returns false once a heartbeat has gone unanswered for longer than slow disks explain.
   * Otherwise a leader that can send but not receive would keep its followers from replacing it.
   */
  private boolean mayRespond(MemberId follower, long now) {
    Long since = unansweredSinceNanos.get(follower);
    if (since == null
        || lastContact.hadContactWithin(follower.id(), Duration.ofNanos(now - since))) {
      unansweredSinceNanos.remove(follower);
      return true;
    }
    return now - since < flushes.timers().allowance().toNanos();
  }

  private void onResponse(MemberId follower, AppendRequest request, AppendResponse response) {
    if (response.status() == RaftResponse.Status.OK && response.term() == request.term()) {
      lastContact.recordContact(follower.id());
    }
  }
}
