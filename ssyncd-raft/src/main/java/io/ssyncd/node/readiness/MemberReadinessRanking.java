package io.ssyncd.node.readiness;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import java.util.Comparator;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;

/**
 * Compares members by their readiness for a failover. Cluster-wide problems ({@link
 * MemberReadiness#CLUSTER}) are ignored, because a different leader would not fix them.
 */
public final class MemberReadinessRanking {
  static final int DELAY = 1;
  static final int LOSS = 2;

  /**
   * A failed handover predicts an outage, but the cause may have been fixed since. It therefore
   * ranks above an outage that is being observed, so that the member still takes over from a leader
   * whose proxy is down.
   */
  private static final int FAILED_HANDOVER = 3;

  /** The {@link #severity} of a resource that serves no clients. */
  public static final int OUTAGE = 4;

  /**
   * The severity of an outage that affects all farms on a host: the host cannot take the VIP, its
   * daemon is stalled, or it is in maintenance mode.
   */
  private static final int TOTAL_OUTAGE = 5;

  private static final Set<String> WHOLE_HOST =
      Set.of(MemberReadiness.VIP, MemberReadiness.DAEMON, MemberReadiness.MAINTENANCE);

  /**
   * Orders members by their suitability as the next leader; the better member is greater. The order
   * is total and consistent with {@link #isBetter}.
   *
   * <p>The member with fewer affected resources, such as farms, is better. Resources that would be
   * unavailable after a failover are compared first, then those that would lose sessions, then
   * those that would be delayed. In a tie, the order prefers fewer limitations configured by the
   * operator, and finally the shorter estimated time to catch up.
   */
  public static final Comparator<MemberReadiness> SUCCESSOR_ORDER =
      Comparator.<MemberReadiness>comparingInt(member -> countProblems(member, TOTAL_OUTAGE))
          .thenComparingInt(member -> countProblems(member, OUTAGE))
          .thenComparingInt(member -> countProblems(member, FAILED_HANDOVER))
          .thenComparingInt(member -> countProblems(member, LOSS))
          .thenComparingInt(member -> countProblems(member, DELAY))
          // Break a tie between two faults of equal severity. A Pound that sends no session events
          // is worse than a Pound that rejects restored sessions, because only the former prevents
          // new sessions from being replicated.
          .thenComparingInt(
              member -> count(member, (resource, its) -> its.impact() == Impact.NOT_REPLICATED))
          .thenComparingInt(member -> count(member, (resource, its) -> severity(its) == OUTAGE))
          .thenComparingInt(member -> count(member, (resource, its) -> its.deliberate()))
          .thenComparingLong(MemberReadinessRanking::estimatedCatchUpMs)
          .reversed();

  private MemberReadinessRanking() {}

  /**
   * Returns whether {@code member} is strictly better prepared for a failover than {@code other}.
   * Severity levels are compared from the worst down, and the first level at which the members
   * differ decides. At that level, {@code member} is better if its affected resources, such as
   * farms, are a proper subset of those of {@code other}.
   *
   * <p>This is a strict partial order, so handovers to better members cannot form a cycle. If
   * different resources are affected, neither member is better, because a handover would harm
   * clients that are served now.
   */
  public static boolean isBetter(MemberReadiness member, MemberReadiness other) {
    return compareProblems(member, other, DELAY) < 0;
  }

  /**
   * Returns whether one member is strictly better than another, counting only outages and lost
   * sessions.
   */
  public static boolean hasFewerSevereProblems(MemberReadiness member, MemberReadiness other) {
    return compareProblems(member, other, LOSS) < 0;
  }

  /** Returns whether one member is strictly better than another, counting only outages. */
  public static boolean hasFewerOutages(MemberReadiness member, MemberReadiness other) {
    return compareProblems(member, other, OUTAGE) < 0;
  }

  /**
   * Looks at the worst level at which the members differ. Returns 1 if {@code member} has a problem
   * there that {@code other} lacks, -1 if only the reverse is true, and 0 if they do not differ.
   */
  private static int compareProblems(
      MemberReadiness member, MemberReadiness other, int minSeverityToCompare) {
    for (int level = TOTAL_OUTAGE; level >= minSeverityToCompare; level--) {
      if (hasProblemThatOtherLacks(member, other, level)) {
        return 1;
      }
      if (hasProblemThatOtherLacks(other, member, level)) {
        return -1;
      }
    }
    return 0;
  }

  /**
   * Returns whether handing leadership to {@code successor} would be worse for clients than keeping
   * the current leader.
   *
   * <p>Only outages and lost sessions count. The highest severity at which the two members differ
   * decides. The successor is worse if it has a problem of that severity that the leader does not
   * have.
   */
  public static boolean isSuccessorWorseThanLeader(
      MemberReadiness successor, MemberReadiness leader) {
    return compareProblems(successor, leader, LOSS) > 0;
  }

  /**
   * Returns how severely a failover to a member would affect clients; higher is worse.
   *
   * <p>Two faults are equally severe: losing existing sessions, and not replicating new ones. A
   * leader that cannot replicate new sessions therefore does not hand over to a member that would
   * lose the existing ones.
   */
  public static int severity(Readiness readiness) {
    return switch (readiness.impact()) {
      case NONE -> 0;
      case DELAY -> DELAY;
      case STATE_LOST, NOT_REPLICATED -> LOSS;
      case OUTAGE -> OUTAGE;
    };
  }

  private static boolean hasProblemThatOtherLacks(
      MemberReadiness member, MemberReadiness other, int minSeverity) {
    BiPredicate<String, Readiness> otherLacks =
        (resource, its) ->
            isProblem(resource, its, minSeverity)
                && !isProblem(resource, other.readinessFor(resource), minSeverity);
    return count(member, otherLacks) > 0;
  }

  private static boolean isProblem(String resource, Readiness readiness, int minSeverity) {
    int severity =
        resource.equals(MemberReadiness.HANDOVER) ? FAILED_HANDOVER : severity(readiness);
    return readiness.isProblem()
        && severity >= Math.min(minSeverity, OUTAGE)
        && (minSeverity == TOTAL_OUTAGE
            ? WHOLE_HOST.contains(resource)
            : !resource.equals(MemberReadiness.CLUSTER));
  }

  private static int countProblems(MemberReadiness member, int minSeverity) {
    return count(member, (resource, readiness) -> isProblem(resource, readiness, minSeverity));
  }

  private static int count(MemberReadiness member, BiPredicate<String, Readiness> filter) {
    int count = 0;
    for (Map.Entry<String, Readiness> each : member.subjects().entrySet()) {
      if (!each.getKey().equals(MemberReadiness.CLUSTER)
          && filter.test(each.getKey(), each.getValue())) {
        count++;
      }
    }
    return count;
  }

  private static long estimatedCatchUpMs(MemberReadiness member) {
    return member.subjects().values().stream().mapToLong(its -> its.estimate().toMillis()).sum();
  }
}
