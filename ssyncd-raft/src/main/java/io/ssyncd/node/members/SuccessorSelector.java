package io.ssyncd.node.members;

import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogStatus;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.readiness.MemberReadinessRanking;
import java.util.Comparator;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses the member that should lead instead of this one. Thread-safe. */
public final class SuccessorSelector {

  private final ClusterMemberView members;
  private final String self;
  private final boolean vipFollowsLeader;
  private final ToLongFunction<String> serviceLag;

  /**
   * @param vipFollowsLeader whether the VIP moves to the leader; if false, leadership has to stay
   *     with the VIP holder
   * @param serviceLag takes a member's name and returns the total replication lag of its file sets
   *     and datasets
   */
  public SuccessorSelector(
      ClusterMemberView members,
      String self,
      boolean vipFollowsLeader,
      ToLongFunction<String> serviceLag) {
    this.members = members;
    this.self = self;
    this.vipFollowsLeader = vipFollowsLeader;
    this.serviceLag = serviceLag;
  }

  /**
   * Returns the best successor among the other reachable balancers that vote and are not in
   * maintenance mode.
   */
  public Optional<String> findBestSuccessor() {
    return candidates().max(successorPreferenceOrder()).map(MemberInfo::name);
  }

  /**
   * Returns the ordering that {@link #findBestSuccessor} uses, so that the Raft log can choose a
   * successor too. The better member is greater.
   */
  public Comparator<LogMember> raftMemberPreferenceOrder() {
    return Comparator.comparing(MemberInfo::of, successorPreferenceOrder());
  }

  private Comparator<MemberInfo> successorPreferenceOrder() {
    Comparator<MemberInfo> readiness =
        Comparator.comparing(MemberInfo::readiness, MemberReadinessRanking.SUCCESSOR_ORDER);
    Comparator<MemberInfo> vip = Comparator.comparing(MemberInfo::holdsVip);
    return Comparator.comparing((MemberInfo known) -> !known.readiness().isInMaintenance())
        .thenComparing(known -> !members.wasRecentlyLeader(known.name()))
        .thenComparing(
            vipFollowsLeader ? readiness.thenComparing(vip) : vip.thenComparing(readiness))
        .thenComparingLong(known -> -serviceLag.applyAsLong(known.name()))
        .thenComparing(
            known -> known.statusMessage() == null ? 0 : known.statusMessage().appliedIndex())
        .thenComparing(MemberInfo::name, Comparator.reverseOrder());
  }

  /**
   * Returns the best target for an automatic handover among the members whose readiness passes the
   * given test. The target must be caught up with the log. If the VIP is not configured to follow
   * the leader, the target must also hold the VIP already.
   */
  public Optional<String> findBestSuccessorMatching(
      Predicate<MemberReadiness> acceptable, LogStatus status) {
    return candidates()
        .filter(known -> known.statusMessage() != null && acceptable.test(known.readiness()))
        .filter(known -> !members.wasRecentlyLeader(known.name()))
        .filter(known -> vipFollowsLeader || known.holdsVip())
        .filter(known -> !members.isLaggingBehindLog(known, status))
        .max(successorPreferenceOrder())
        .map(MemberInfo::name);
  }

  /** Returns whether any member that could lead has an acceptable readiness. */
  public boolean hasAcceptableSuccessor(Predicate<MemberReadiness> acceptable) {
    return candidates()
        .anyMatch(known -> known.statusMessage() != null && acceptable.test(known.readiness()));
  }

  /**
   * Returns whether a failover to the named member would cause fewer outages or lost sessions than
   * a failover to this member. Returns false if the name is this member's own, or if the named
   * member has sent no status message.
   *
   * @param ownReadiness this member's readiness for a failover
   */
  public boolean isSaferFailoverTarget(@Nullable String member, MemberReadiness ownReadiness) {
    return !self.equals(member)
        && members
            .find(member)
            .filter(
                known ->
                    known.statusMessage() != null
                        && MemberReadinessRanking.hasFewerSevereProblems(
                            known.readiness(), ownReadiness))
            .isPresent();
  }

  /**
   * Returns the other member that holds the VIP, if it could take over leadership. Returns empty if
   * the VIP is configured to follow the leader and that member is less ready than this one, because
   * that member would hand leadership straight back.
   */
  public Optional<String> findEligibleVipHolder(MemberReadiness own) {
    return candidates()
        .filter(MemberInfo::holdsVip)
        .filter(
            known -> !vipFollowsLeader || !MemberReadinessRanking.isBetter(own, known.readiness()))
        .map(MemberInfo::name)
        .findFirst();
  }

  private Stream<MemberInfo> candidates() {
    return members.listMembers().stream().filter(members::isEligibleSuccessor);
  }
}
