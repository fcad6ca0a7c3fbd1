package io.ssyncd.node.leader;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.members.ClusterMemberView;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Delays an operator's leadership transfer until a member that served without a quorum has
 * committed its sessions. That member would otherwise take leadership back to commit them; see
 * {@link QuorumLossRecovery}. Thread-safe.
 */
public final class LeadershipTransferDelayer {
  /**
   * The maximum delay of an operator's leadership transfer. It must exceed the roughly 3 s that a
   * member needs to commit the sessions that it created without a quorum. It must also stay below
   * the 10 s timeout of the handover command, {@code ssyncdctl switch}.
   */
  private static final Duration MAX_DELAY = Duration.ofSeconds(6);

  private static final Duration POLL = Duration.ofMillis(50);

  private final String self;
  private final NodeLoop loop;
  private final ReplicatedLog raft;
  private final ClusterMemberView members;
  private final BooleanSupplier hasUncommittedSessions;

  /**
   * @param hasUncommittedSessions whether this member has uncommitted sessions that it created
   *     without a quorum; may be called on any thread
   */
  public LeadershipTransferDelayer(
      String self,
      NodeLoop loop,
      ReplicatedLog raft,
      ClusterMemberView members,
      BooleanSupplier hasUncommittedSessions) {
    this.self = self;
    this.loop = loop;
    this.raft = raft;
    this.members = members;
    this.hasUncommittedSessions = hasUncommittedSessions;
  }

  /**
   * Returns a future that completes when the transfer may start, or after {@link #MAX_DELAY} at the
   * latest. The transfer waits while a member other than {@code target} still has to commit
   * sessions that it created without a quorum.
   *
   * @param target the member that is to become leader, or null for any member but this one
   */
  public CompletableFuture<Void> whenTransferAllowed(@Nullable String target) {
    CompletableFuture<Void> clear = new CompletableFuture<>();
    completeWhenTransferAllowed(target, clear);
    return clear.completeOnTimeout(null, MAX_DELAY.toMillis(), TimeUnit.MILLISECONDS);
  }

  private void completeWhenTransferAllowed(
      @Nullable String target, CompletableFuture<Void> transferAllowed) {
    if (transferAllowed.isDone()
        || !raft.status().quorum()
        || !transferRisksLosingSessions(target)) {
      transferAllowed.complete(null);
    } else {
      var unused = loop.schedule(POLL, () -> completeWhenTransferAllowed(target, transferAllowed));
    }
  }

  private boolean transferRisksLosingSessions(@Nullable String target) {
    if (!self.equals(target) && hasUncommittedSessions.getAsBoolean()) {
      return true;
    }
    return target != null
        && members.listMembers().stream()
            .filter(known -> known.member().reachable())
            .filter(
                known ->
                    known.statusMessage() != null && known.statusMessage().servedWithoutQuorum())
            .map(known -> known.member().name())
            .anyMatch(name -> !name.equals(target) && !name.equals(self));
  }
}
