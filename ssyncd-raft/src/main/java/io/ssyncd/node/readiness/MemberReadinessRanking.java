package io.ssyncd.node.readiness;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import java.util.Comparator;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Compares members by their readiness for a failover. Cluster-wide problems ({@link
 * MemberReadiness#CLUSTER}) are ignored, because a different leader would not fix them.
 */
public final class MemberReadinessRanking {

  static final int DELAY = 1;
  static final int LOSS = 2;
  static final int OUTAGE = 3;

  /**
   * The severity of an outage that affects all farms on a host: the host cannot take the VIP, its
   * daemon is stalled, or it is in maintenance mode.
   */
  private static final int TOTAL_OUTAGE = 4;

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
      Comparator.<MemberReadiness>comparingInt(
              member -> resourcesWithProblems(member, TOTAL_OUTAGE).size())
          .thenComparingInt(member -> resourcesWithProblems(member, OUTAGE).size())
          .thenComparingInt(member -> resourcesWithProblems(member, LOSS).size())
          .thenComparingInt(member -> resourcesWithProblems(member, DELAY).size())
          // Break a tie between two faults of equal severity. A Pound that sends no session events
          // is worse than a Pound that rejects restored sessions, because only the former prevents
          // new sessions from being replicated.
          .thenComparingInt(
              member ->
                  resourcesMatching(member, its -> its.impact() == Impact.NOT_REPLICATED).size())
          .thenComparingInt(
              member -> resourcesMatching(member, its -> severity(its) == OUTAGE).size())
          .thenComparingInt(member -> resourcesMatching(member, Readiness::deliberate).size())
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
    return hasFewerProblems(member, other, DELAY);
  }

  /**
   * Returns whether one member is strictly better than another, counting only outages and lost
   * sessions.
   */
  public static boolean hasFewerSevereProblems(MemberReadiness member, MemberReadiness other) {
    return hasFewerProblems(member, other, LOSS);
  }

  /** Returns whether one member is strictly better than another, counting only outages. */
  public static boolean hasFewerOutages(MemberReadiness member, MemberReadiness other) {
    return hasFewerProblems(member, other, OUTAGE);
  }

  private static boolean hasFewerProblems(
      MemberReadiness member, MemberReadiness other, int minSeverityToCompare) {
    for (int level = TOTAL_OUTAGE; level >= minSeverityToCompare; level--) {
      Set<String> its = resourcesWithProblems(member, level);
      Set<String> others = resourcesWithProblems(other, level);
      if (!its.equals(others)) {
        return others.containsAll(its);
      }
    }
    return false;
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
    for (int level = TOTAL_OUTAGE; level >= LOSS; level--) {
      Set<String> targets = resourcesWithProblems(successor, level);
      Set<String> leaders = resourcesWithProblems(leader, level);
      if (!targets.equals(leaders)) {
        return !leaders.containsAll(targets);
      }
    }
    return false;
  }

  /**
   * Returns how severely a failover to a member would affect clients; higher is worse.
   *
   * <p>Two faults are equally severe: losing existing sessions, and not replicating new ones. A
   * leader that cannot replicate new sessions therefore does not hand over to a member that would
   * lose the existing ones.
   */
  static int severity(Readiness readiness) {
    return switch (readiness.impact()) {
      case NONE -> 0;
      case DELAY -> DELAY;
      case STATE_LOST, NOT_REPLICATED -> LOSS;
      case OUTAGE -> OUTAGE;
    };
  }

  private static Set<String> resourcesWithProblems(MemberReadiness member, int minSeverity) {
    Set<String> subjects =
        resourcesMatching(
            member, its -> its.isProblem() && severity(its) >= Math.min(minSeverity, OUTAGE));
    if (minSeverity == TOTAL_OUTAGE) {
      subjects.retainAll(WHOLE_HOST);
    }
    return subjects;
  }

  private static Set<String> resourcesMatching(
      MemberReadiness member, Predicate<Readiness> readinessFilter) {
    Set<String> subjects = new TreeSet<>(member.subjects().keySet());
    subjects.remove(MemberReadiness.CLUSTER);
    subjects.removeIf(subject -> !readinessFilter.test(member.readinessFor(subject)));
    return subjects;
  }

  private static long estimatedCatchUpMs(MemberReadiness member) {
    return member.subjects().values().stream().mapToLong(its -> its.estimate().toMillis()).sum();
  }
}
