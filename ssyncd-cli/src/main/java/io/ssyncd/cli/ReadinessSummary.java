package io.ssyncd.cli;

import io.ssyncd.cli.response.ClusterView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.MemberView.ComponentReadiness;
import io.ssyncd.cli.response.MemberView.ReadinessView;
import io.ssyncd.node.MemberReadiness;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Summarises the members' failover readiness from a {@code status} response as text for operators.
 */
public final class ReadinessSummary {

  private ReadinessSummary() {}

  public static String formatFailoverReadiness(MemberView member) {
    if (!member.reachable()) {
      return "UNREACHABLE";
    }
    if (member.witness()) {
      return "votes only";
    }
    if (isInMaintenance(member)) {
      return "maintenance";
    }
    return switch (member.readiness().map(ReadinessView::state).orElse("")) {
      case "ready" -> "ready";
      case "catching-up" -> "catching up";
      case "" -> "unknown";
      default -> "NOT READY";
    };
  }

  public static boolean isInMaintenance(MemberView member) {
    return member.readinessPerComponent().stream()
        .anyMatch(subject -> subject.subject().equals(MemberReadiness.MAINTENANCE));
  }

  /**
   * Returns the member's readiness problem with the worst impact on a failover, if any. Problems
   * without an impact, and limitations that the operator configured deliberately, are ignored.
   */
  public static Optional<ComponentReadiness> worstReadinessProblem(MemberView member) {
    return member.readinessPerComponent().stream()
        .filter(subject -> !subject.deliberate() && failoverImpactSeverity(subject) > 0)
        .max(Comparator.comparingInt(ReadinessSummary::failoverImpactSeverity));
  }

  /**
   * Returns a number that says how badly a member's problem would affect a failover to that member.
   * A higher number is worse. An unknown impact, which a newer ssyncd may report, ranks just above
   * a delay.
   */
  private static int failoverImpactSeverity(ComponentReadiness component) {
    return switch (component.impact()) {
      case "none" -> 0;
      case "delay" -> 1;
      case "not-replicated" -> 3;
      case "outage" -> 4;
      default -> 2;
    };
  }

  /**
   * Returns informational sentences such as "A failover to lb2 would be delayed ...". They cover
   * the failover problems for which {@code ssyncdctl status} shows no warning, because they result
   * from a setting that the operator chose deliberately.
   */
  public static List<String> expectedFailoverImpacts(ClusterView status) {
    List<String> lines = new ArrayList<>();
    for (MemberView member : status.members()) {
      for (ComponentReadiness subject : member.readinessPerComponent()) {
        if (subject.deliberate()) {
          lines.add(
              "A failover to "
                  + member.name()
                  + " would "
                  + describeImpact(subject)
                  + " ("
                  + subject.subject()
                  + "): "
                  + subject.reason()
                  + ".");
        }
      }
    }
    return lines;
  }

  /**
   * Describes how a component's problem would affect a failover. The result completes the sentence
   * "A failover would ...", for example with "be delayed".
   */
  public static String describeImpact(ComponentReadiness component) {
    String name = component.subject();
    boolean stored =
        name.startsWith("files") || name.startsWith("dataset") || name.startsWith("directory");
    return switch (component.impact()) {
      case "delay" -> "be delayed";
      case "outage" -> "make client requests fail";
      case "not-replicated" -> "stop replication, although clients would still be served";
      default -> stored ? "serve outdated files" : "move some clients to another backend";
    };
  }
}
