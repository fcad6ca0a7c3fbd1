package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.utils.concurrent.Scheduled;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Sends the leader's heartbeats (Raft paper, section 5.2) in place of Atomix's timer.
 *
 * <p>Atomix sends each heartbeat at least twice, because it waits for the response to a request
 * that was sent in a later millisecond. It also sends heartbeats to members that have just received
 * entries. This class does neither, so a steady stream of entries replaces all heartbeats. Runs on
 * the Raft thread.
 *
 * <p>A follower that has the whole committed log tells Atomix nothing new by accepting a heartbeat.
 * Such a heartbeat bypasses Atomix, so that its response does not wake the Raft thread. The request
 * is the same, and as in Atomix, the next one waits for its response. After a rejection or a
 * failure, Atomix sends the next one.
 */
public final class LeaderHeartbeats {
  private final RaftContext context;
  private final AtomixLeaderInternals leader;
  private final Map<MemberId, Long> lastAppendNanos = new ConcurrentHashMap<>();
  private final Map<MemberId, CompletableFuture<Boolean>> directHeartbeats = new HashMap<>();
  private DirectSender directSender = (member, request) -> null;
  private @Nullable Scheduled timer;
  private long lastRoundNanos = System.nanoTime();

  /** Sends a heartbeat whose response Atomix does not see. */
  interface DirectSender {
    /** Returns whether the follower has accepted it, or null if Atomix must send this heartbeat. */
    @Nullable CompletableFuture<Boolean> send(MemberId member, AppendRequest heartbeat);
  }

  LeaderHeartbeats(RaftContext context, AtomixLeaderInternals leader) {
    this.context = context;
    this.leader = leader;
  }

  /**
   * Starts or stops the heartbeats after a role change.
   *
   * @param send calls {@link #sendHeartbeats} and handles its failures, which would otherwise
   *     cancel the timer
   */
  public void onRoleChanged(Runnable send) {
    if (timer != null) {
      timer.cancel();
      timer = null;
    }
    lastAppendNanos.clear();
    directHeartbeats.clear();
    if (context.getRole() == RaftServer.Role.LEADER) {
      leader.cancelHeartbeatTimer();
      schedule(Duration.ZERO, send);
    }
  }

  private void schedule(Duration delay, Runnable send) {
    timer =
        context
            .getThreadContext()
            .schedule(
                delay,
                () -> {
                  timer = null;
                  send.run();
                  if (timer == null
                      && context.getRole() == RaftServer.Role.LEADER
                      && context.getLog().isOpen()) {
                    schedule(timeUntilNextHeartbeat(), send);
                  }
                });
  }

  /**
   * Ignores a member that is still due, because Atomix waits for its response or backs off from it.
   */
  private Duration timeUntilNextHeartbeat() {
    long now = System.nanoTime();
    long longestSilence = 0;
    for (long sent : lastAppendNanos.values()) {
      if (!isDue(lastRoundNanos - sent)) {
        longestSilence = Math.max(longestSilence, now - sent);
      }
    }
    // Atomix truncates delays to whole milliseconds.
    return Duration.ofMillis(
        Math.max(1, context.getHeartbeatInterval().minusNanos(longestSilence).toMillis()));
  }

  /** A heartbeat may be a quarter of an interval early, so that members can share a wake-up. */
  private boolean isDue(long silenceNanos) {
    return silenceNanos >= context.getHeartbeatInterval().toNanos() * 3 / 4;
  }

  /** Call it before the first role. */
  void setDirectSender(DirectSender sender) {
    directSender = sender;
  }

  void recordAppendSent(MemberId member) {
    lastAppendNanos.put(member, System.nanoTime());
  }

  /** Returns whether a member has missed a heartbeat. Thread-safe. */
  boolean isOverdue(MemberId member, long nowNanos) {
    Long sent = lastAppendNanos.get(member);
    return sent == null || nowNanos - sent > context.getHeartbeatInterval().toNanos() * 5 / 4;
  }

  /** Sends a heartbeat to each member that was sent nothing for about one interval. */
  public void sendHeartbeats() {
    long now = System.nanoTime();
    lastRoundNanos = now;
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      Long sent = lastAppendNanos.get(member.getMember().memberId());
      if (context.getRole() == RaftServer.Role.LEADER && (sent == null || isDue(now - sent))) {
        sendHeartbeat(member);
      }
    }
  }

  private void sendHeartbeat(RaftMemberContext member) {
    MemberId name = member.getMember().memberId();
    CompletableFuture<Boolean> previous = directHeartbeats.get(name);
    boolean caughtUp = isCaughtUp(member);
    if (caughtUp && previous != null && !previous.isDone()) {
      return;
    }
    long term = context.getTerm();
    long index = context.getCommitIndex();
    // A leader starts its term with an entry, so its last entry has the current term.
    CompletableFuture<Boolean> accepted =
        caughtUp ? directSender.send(name, emptyAppend(context, index, term)) : null;
    if (accepted == null) {
      leader.sendAppend(member);
      return;
    }
    recordAppendSent(name);
    directHeartbeats.put(name, accepted);
    var unused =
        accepted.whenComplete(
            (yes, error) -> {
              if (error != null || !yes) {
                context
                    .getThreadContext()
                    .execute(() -> onDirectHeartbeatFailed(member, term, error == null));
              }
            });
  }

  /** Builds an AppendEntries request without entries, which carries the leader's commit index. */
  static AppendRequest emptyAppend(RaftContext leader, long prevLogIndex, long prevLogTerm) {
    String name = leader.getCluster().getMember().memberId().id();
    // The class of List.of() is not registered with Kryo.
    return new AppendRequest(
        leader.getTerm(),
        name,
        prevLogIndex,
        prevLogTerm,
        Collections.emptyList(),
        leader.getCommitIndex());
  }

  private boolean isCaughtUp(RaftMemberContext member) {
    long lastIndex = context.getLogWriter().getLastIndex();
    return member.canHeartbeat()
        && member.getFailureCount() == 0
        && member.getMatchIndex() == lastIndex
        && context.getCommitIndex() == lastIndex
        && member.getConfigTerm() == context.getTerm()
        && member.getConfigIndex() >= context.getCluster().getConfiguration().index();
  }

  /**
   * Counts the failure as Atomix would. A rejection may mean a newer term or a lost log, which
   * Atomix must see at once.
   */
  private void onDirectHeartbeatFailed(RaftMemberContext member, long term, boolean rejected) {
    if (context.getRole() == RaftServer.Role.LEADER
        && context.getTerm() == term
        && context.getLog().isOpen()) {
      member.incrementFailureCount();
      if (rejected) {
        leader.sendAppend(member);
      }
    }
  }
}
