package io.ssyncd.node.policy;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.internal.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.readiness.MemberReadinessRanking;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether an operator's leadership transfer may start. Its methods are pure functions.
 *
 * <p>A transfer does not wait for a successor that is catching up if that member already receives
 * traffic, or can serve while the leader cannot. An unready successor is accepted if it already
 * receives traffic and the VIP does not follow the leader.
 */
public final class PlannedHandoverCheck {
  private PlannedHandoverCheck() {}

  /**
   * Refuses a target that is less ready than the leader, and waits for one that is catching up.
   *
   * @param hasClientTraffic whether clients have just used this member's proxy
   * @param retry whether to disregard the marks of failed handovers
   */
  public static LeadershipTransferDecision check(
      PolicySettings settings,
      Facts facts,
      @Nullable String target,
      boolean hasClientTraffic,
      boolean retry) {
    String leader = facts.raft().leader();
    Facts.Peer targetPeer = facts.peer(target);
    Facts.Peer leaderPeer = facts.peer(leader);
    MemberReadiness targetReadiness = readinessOf(settings, facts, target);
    MemberReadiness leaderReadiness = readinessOf(settings, facts, leader);
    // The transfer itself reports a target that cannot lead. Without a reachable leader, the
    // clients have nothing to lose.
    if (targetReadiness == null
        || (targetPeer == null ? settings.witness() : targetPeer.witness())
        || targetReadiness.isInMaintenance()
        || leaderReadiness == null
        || (leaderPeer != null && !leaderPeer.reachable())
        || (leader != null && leader.equals(target))) {
      return new LeadershipTransferDecision(target, Verdict.PROCEED, "");
    }
    if (retry) {
      targetReadiness = targetReadiness.without(MemberReadiness.HANDOVER);
      leaderReadiness = leaderReadiness.without(MemberReadiness.HANDOVER);
    }
    boolean targetHasClients =
        targetPeer == null ? facts.vip().here() || hasClientTraffic : targetPeer.holdsVip();
    boolean movesClients = settings.vipFollowsLeader() || !targetHasClients;
    if (movesClients
        && MemberReadinessRanking.isSuccessorWorseThanLeader(targetReadiness, leaderReadiness)) {
      return new LeadershipTransferDecision(
          target,
          Verdict.REFUSE,
          target
              + " is less ready than the leader "
              + leader
              + " ("
              + targetReadiness.describe()
              + ")");
    }
    boolean urgent =
        targetHasClients
            || MemberReadinessRanking.hasFewerOutages(targetReadiness, leaderReadiness);
    boolean catchingUp =
        targetReadiness.resourcesWithProblems().values().stream()
            .anyMatch(problem -> problem.state() == Readiness.State.CATCHING_UP);
    return catchingUp && !urgent
        ? new LeadershipTransferDecision(
            target, Verdict.WAIT, target + " is catching up (" + targetReadiness.describe() + ")")
        : new LeadershipTransferDecision(target, Verdict.PROCEED, "");
  }

  /**
   * Returns whether a member other than the target still has to commit sessions that only it knows.
   * That member would take leadership back, so even a forced transfer waits briefly.
   *
   * @param unreplicated whether this member has such sessions
   * @param target null for the best other member
   */
  public static boolean wouldBeUndone(
      PolicySettings settings, Facts facts, boolean unreplicated, @Nullable String target) {
    if (!facts.raft().quorum()) {
      return false;
    }
    return (unreplicated && !settings.self().equals(target))
        || (target != null
            && facts.peers().stream()
                .anyMatch(
                    peer ->
                        peer.reachable() && peer.unreplicated() && !peer.name().equals(target)));
  }

  /**
   * Returns a member's readiness, or null if there is no such member. If the VIP follows the
   * leader, a stopped proxy is always a fault. Otherwise the proxy may start only on promotion.
   */
  private static @Nullable MemberReadiness readinessOf(
      PolicySettings settings, Facts facts, @Nullable String member) {
    Facts.Peer peer = facts.peer(member);
    if (peer == null && !settings.self().equals(member)) {
      return null;
    }
    MemberReadiness readiness =
        peer == null
            ? facts.local().readiness()
            : peer.readiness().without(MemberReadiness.CLUSTER);
    Map<String, Readiness> subjects = new TreeMap<>(readiness.subjects());
    subjects.replaceAll(
        (subject, its) ->
            its.impact() == Readiness.Impact.OUTAGE && settings.vipFollowsLeader()
                ? Readiness.unavailable(its.reason())
                : its);
    return MemberReadiness.of(subjects);
  }
}
