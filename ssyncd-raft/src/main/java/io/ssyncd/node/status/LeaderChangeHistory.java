package io.ssyncd.node.status;

import io.ssyncd.log.LogStatus;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.LeaderChange;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the last {@value #MAX_CHANGES} leader changes that this member has observed since the
 * daemon started. One thread updates the history; any thread may read it.
 */
final class LeaderChangeHistory {
  static final int MAX_CHANGES = 32;

  private final MemberRuntime runtime;
  private final Duration statusMaxAge;
  private final Deque<LeaderChange> newestFirst = new ArrayDeque<>();
  private @Nullable String leader;
  private @Nullable String lastLeader;
  private long term;
  private long atNanos;
  private @Nullable Long leaderlessNanos;

  /**
   * Whether the {@link NodeState} that the leader last reported is known to belong to the current
   * Raft term. If false, the report may be left over from an earlier term of the same leader.
   */
  private boolean stateIsFromCurrentTerm;

  private boolean timingPromotion;

  /**
   * @param statusMaxAge the maximum age of a member's status message
   */
  LeaderChangeHistory(MemberRuntime runtime, Duration statusMaxAge) {
    this.runtime = runtime;
    this.statusMaxAge = statusMaxAge;
  }

  /**
   * Updates the history from the current Raft status. Adds an entry if the leader or the term has
   * changed. Also records how long the new leader took to restore the sessions and to start
   * replicating.
   *
   * @param stateOfMember returns the {@link NodeState} that the named member last reported, or null
   *     if it is unknown
   */
  public synchronized void updateFromRaftStatus(
      LogStatus log, Function<String, @Nullable NodeState> stateOfMember) {
    long now = runtime.nanoTime();
    String currentLeader = log.leader();
    if (currentLeader == null) {
      if (leaderlessNanos == null) {
        leaderlessNanos = now;
      }
      leader = null;
      return;
    }
    NodeState state = stateOfMember.apply(currentLeader);
    if (!currentLeader.equals(leader) || log.term() != term) {
      recordNewLeader(currentLeader, log.term(), now, state);
    }
    if (timingPromotion) {
      recordPromotionTimes(state, now);
    }
  }

  private void recordNewLeader(
      String currentLeader, long inTerm, long now, @Nullable NodeState state) {
    boolean first = lastLeader == null;
    long leaderless = leaderlessNanos == null ? 0 : (now - leaderlessNanos) / 1_000_000;
    newestFirst.addFirst(
        new LeaderChange(inTerm, lastLeader, currentLeader, runtime.now(), leaderless, null, null));
    if (newestFirst.size() > MAX_CHANGES) {
      newestFirst.removeLast();
    }
    leader = currentLeader;
    lastLeader = currentLeader;
    term = inTerm;
    atNanos = now;
    leaderlessNanos = null;
    // If the first leader that this member sees is already serving, this member missed the
    // election. It then cannot measure how long that leader's promotion took.
    timingPromotion = !(first && isServing(state));
    stateIsFromCurrentTerm = !isServing(state);
  }

  private void recordPromotionTimes(@Nullable NodeState state, long nowNanos) {
    if (!isServing(state)) {
      stateIsFromCurrentTerm = true;
      return;
    }
    if (!stateIsFromCurrentTerm && nowNanos - atNanos < statusMaxAge.toNanos()) {
      return;
    }
    long since = (nowNanos - atNanos) / 1_000_000;
    LeaderChange change = newestFirst.removeFirst();
    Long verified = change.verifiedMs() == null ? (Long) since : change.verifiedMs();
    boolean ingests = state == NodeState.INGESTING;
    newestFirst.addFirst(
        new LeaderChange(
            change.term(),
            change.from(),
            change.to(),
            change.at(),
            change.leaderlessMs(),
            verified,
            ingests ? since : null));
    timingPromotion = !ingests;
  }

  private static boolean isServing(@Nullable NodeState state) {
    return state == NodeState.VERIFIED || state == NodeState.INGESTING;
  }

  public synchronized List<LeaderChange> newestFirst() {
    return List.copyOf(newestFirst);
  }
}
