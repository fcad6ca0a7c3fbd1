package io.ssyncd.node.leader;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.LeadershipTransferDecision;
import io.ssyncd.node.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.members.SuccessorSelector;
import io.ssyncd.node.readiness.MemberReadinessRanking;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a planned leadership transfer should start. Thread-safe.
 *
 * @param own supplies this member's current failover readiness, which may be newer than the
 *     readiness that it last published
 * @param hasClients whether clients are known to use this host now
 * @param vipFollowsLeader whether the VIP moves with leadership, so that the transfer would also
 *     move the clients
 */
public record HandoverPrecheck(
    String self,
    ReplicatedLog raft,
    ClusterMemberView members,
    SuccessorSelector successors,
    Supplier<MemberReadiness> own,
    BooleanSupplier hasClients,
    boolean vipFollowsLeader) {

  /**
   * Decides whether a handover to the member should proceed, wait or be refused; see {@link
   * io.ssyncd.node.SyncNode#checkLeadershipTransfer}.
   */
  public LeadershipTransferDecision check(@Nullable String targetMember) {
    String name = targetMember == null ? successors.findBestSuccessor().orElse(null) : targetMember;
    Optional<MemberInfo> target =
        members
            .find(name)
            .filter(
                known ->
                    !known.member().witness()
                        && !readinessAsHandoverTarget(known).isInMaintenance());
    Optional<MemberInfo> leader =
        members.find(raft.status().leader()).filter(known -> known.member().reachable());
    // Skip the readiness check if the target cannot become leader, because the transfer itself
    // reports that error. Also skip it if no leader is reachable or the target already leads,
    // because clients then have nothing to lose from the handover.
    if (target.isEmpty() || leader.isEmpty() || leader.get().name().equals(name)) {
      return new LeadershipTransferDecision(name, Verdict.PROCEED, "");
    }
    MemberReadiness targetReadiness = readinessAsHandoverTarget(target.get());
    MemberReadiness leaderReadiness = readinessAsHandoverTarget(leader.get());
    boolean targetHasClients =
        target.get().holdsVip() || (self.equals(name) && hasClients.getAsBoolean());
    // Refuse a target that is less ready than the leader, unless the handover would move no
    // clients. It moves none if the target already receives the client traffic and the VIP does not
    // follow the leader.
    if (MemberReadinessRanking.isSuccessorWorseThanLeader(targetReadiness, leaderReadiness)
        && (vipFollowsLeader || !targetHasClients)) {
      return new LeadershipTransferDecision(
          name,
          Verdict.REFUSE,
          name
              + " is less ready than the leader "
              + leader.get().name()
              + " ("
              + targetReadiness.describe()
              + ")");
    }
    // Hand over without waiting for the target to catch up if clients already use the target, or if
    // the target can serve clients that the leader cannot.
    boolean urgent =
        targetHasClients
            || MemberReadinessRanking.hasFewerOutages(targetReadiness, leaderReadiness);
    boolean catchingUp =
        targetReadiness.resourcesWithProblems().values().stream()
            .anyMatch(problem -> problem.state() == Readiness.State.CATCHING_UP);
    return catchingUp && !urgent
        ? new LeadershipTransferDecision(
            name, Verdict.WAIT, name + " is catching up (" + targetReadiness.describe() + ")")
        : new LeadershipTransferDecision(name, Verdict.PROCEED, "");
  }

  /**
   * Returns a member's readiness for a planned handover. Whether a stopped proxy counts as a fault
   * depends on the setup:
   *
   * <ul>
   *   <li>If the VIP follows the leader, a stopped proxy is always a fault.
   *   <li>If the VIP does not follow the leader, a proxy that the member reports as stopped on
   *       purpose is not a fault. A member that runs ssyncd 1.0.0 cannot report this, so its proxy
   *       is assumed to start when the member becomes leader.
   * </ul>
   */
  private MemberReadiness readinessAsHandoverTarget(MemberInfo member) {
    MemberReadiness readiness =
        members
            .readinessByMember(own.get())
            .getOrDefault(member.name(), member.readiness())
            .without(MemberReadiness.CLUSTER);
    Map<String, Readiness> subjects = new TreeMap<>(readiness.subjects());
    subjects.replaceAll(
        (subject, subjectReadiness) -> {
          if (subjectReadiness.impact() != Readiness.Impact.OUTAGE) {
            return subjectReadiness;
          }
          if (vipFollowsLeader) {
            return Readiness.unavailable(subjectReadiness.reason());
          }
          return readiness.reported() ? subjectReadiness : subjectReadiness.markedAsIntentional();
        });
    return MemberReadiness.of(subjects);
  }
}
