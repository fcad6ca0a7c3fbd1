package io.ssyncd.node.readiness;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.session.Kind;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides whether a balancer should stop receiving clients. Only its proxies and probes count; the
 * quorum, lag, files and datasets do not. A fault that no reachable balancer is free of is
 * cluster-wide, and withdraws none of them.
 *
 * <p>A balancer whose HAProxy is down and that reaches no other balancer is withdrawn. In
 * active-standby mode, a standby is not withdrawn for being one, and faults of Pound and kernel
 * farms also count.
 */
public final class Withdrawal {
  private Withdrawal() {}

  /**
   * Returns why the balancer should receive no clients, or empty if it should receive them.
   *
   * @param activeActive whether the clients use HAProxy, so that other record kinds do not count
   * @param refilling whether its HAProxy has restarted and still lacks its entries
   * @param others the readiness of the other reachable balancers
   */
  public static Optional<String> findReason(
      MemberReadiness own,
      boolean activeActive,
      boolean refilling,
      Collection<MemberReadiness> others) {
    if (own.isInMaintenance()) {
      return Optional.of("the member is in maintenance mode");
    }
    Optional<Readiness> outage = findOutage(own, activeActive);
    if (outage.isPresent()) {
      // A balancer that is cut off cannot compare, so it believes its own fault.
      boolean replaceable =
          others.isEmpty() || others.stream().anyMatch(other -> canServe(other, activeActive));
      return outage.filter(fault -> replaceable).map(Readiness::reason);
    }
    boolean filledElsewhere =
        others.stream()
            .filter(other -> canServe(other, activeActive))
            .anyMatch(
                other ->
                    kindsOnClientPath(/* activeActive= */ true)
                        .noneMatch(kind -> other.readinessFor(kind).isProblem()));
    return refilling && filledElsewhere
        ? Optional.of("HAProxy has restarted, and its tables are being filled")
        : Optional.empty();
  }

  /** Returns whether one of the balancers reports that it serves with the cluster's state. */
  public static boolean anyServesWithState(
      Collection<MemberReadiness> balancers, boolean activeActive) {
    return balancers.stream()
        .filter(member -> !member.isInMaintenance())
        .anyMatch(
            member ->
                member.resourcesWithProblems().keySet().stream()
                    .noneMatch(
                        subject ->
                            subject.equals(MemberReadiness.DAEMON)
                                || isOnClientPath(subject, activeActive)));
  }

  private static boolean canServe(MemberReadiness member, boolean activeActive) {
    return !member.isInMaintenance() && findOutage(member, activeActive).isEmpty();
  }

  private static Optional<Readiness> findOutage(MemberReadiness member, boolean activeActive) {
    return member.resourcesWithProblems().entrySet().stream()
        .filter(problem -> isOnClientPath(problem.getKey(), activeActive))
        .map(Map.Entry::getValue)
        .filter(problem -> problem.impact() == Readiness.Impact.OUTAGE)
        .findFirst();
  }

  /** A subject starts with its record kind, or with the word "probe". */
  private static boolean isOnClientPath(String subject, boolean activeActive) {
    String firstWord = subject.split(" ", 2)[0];
    return firstWord.equals("probe") || kindsOnClientPath(activeActive).anyMatch(firstWord::equals);
  }

  private static Stream<String> kindsOnClientPath(boolean activeActive) {
    return Arrays.stream(Kind.values())
        .filter(kind -> !activeActive || kind.supportsActiveActive())
        .map(Kind::word);
  }
}
