package io.ssyncd.ctl.view;

import io.ssyncd.cli.ReadinessSummary;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.MemberView.ComponentReadiness;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.MemberReadiness;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Builds the health summary at the top of the {@code ssyncdctl status} output. The summary starts
 * with a word for the cluster's health, which always agrees with the command's exit code.
 */
final class StatusHeadline {
  /**
   * The headline describes at most this many faulty members. The warnings below the headline name
   * all of them.
   */
  private static final int MAX_MEMBERS = 3;

  /** With one of these notices, a failover may lose sessions although every member is ready. */
  private static final Set<String> INCOMPLETE_CHECKS =
      Set.of("haproxy-servers-unchecked", "haproxy-table-excluded", "haproxy-table-local");

  private StatusHeadline() {}

  static String format(DaemonResponse response) {
    StatusResponse status = new StatusResponse(response.result());
    return switch (response.exitCode()) {
      case ExitCode.OK -> "HEALTHY: " + describeHealthy(status);
      case ExitCode.NO_QUORUM -> "NO QUORUM: " + describeNoQuorum(status);
      default -> "DEGRADED: " + describeDegradedCluster(status);
    };
  }

  private static String describeHealthy(StatusResponse status) {
    if (StatusSummary.countTolerableMemberFailures(status) <= 0) {
      return "Replication works, but the cluster is too small to survive the failure of any"
          + " member.";
    }
    if (!ReadinessSummary.statusIncludesReadiness(status)) {
      return "Replication works. This daemon's release does not report readiness for a failover.";
    }
    if (!ReadinessSummary.expectedFailoverImpacts(status).isEmpty()) {
      return "There is no fault, but a failover would have known costs. They are listed"
          + " below.";
    }
    if (status.warnings().stream()
        .anyMatch(each -> INCOMPLETE_CHECKS.contains(each.warningCode()))) {
      return "There is no known fault, but the notices below name what is not checked or not"
          + " replicated.";
    }
    return status.datasets().isEmpty()
        ? "A failover now would lose nothing."
        : "A failover now would lose no sessions. If the leader crashes, datasets lose the writes"
            + " since their last replicated snapshot.";
  }

  private static String describeNoQuorum(StatusResponse status) {
    if (status.members().isEmpty()) {
      return "This member is not participating in its cluster. The warnings below give the reason.";
    }
    return "This member replicates no changes. "
        + (StatusSummary.enoughVotersAreReachable(status)
            ? "Enough voters respond, but this member has no working leader. If this persists,"
                + " check that the other members can connect to this member's cluster port."
            : "Too few voters are reachable to elect a leader.");
  }

  private static String describeDegradedCluster(StatusResponse status) {
    List<String> faults = new ArrayList<>();
    List<String> ready = new ArrayList<>();
    for (MemberView member : status.members()) {
      String name = ColumnFormatter.abbreviateName(member.name());
      boolean isLeader = status.isLeader(member);
      Optional<ComponentReadiness> problem = ReadinessSummary.worstReadinessProblem(member);
      if (!member.reachable()) {
        faults.add(name + " is unreachable.");
      } else if (ReadinessSummary.isInMaintenance(member)) {
        faults.add(name + " is in maintenance mode.");
      } else if (problem.isPresent()) {
        faults.add(describeFault(name, isLeader, member.isWitness(), problem.get()));
      } else if (!isLeader && ReadinessSummary.formatFailoverReadiness(member).equals("ready")) {
        ready.add(name);
      }
    }
    List<String> sentences = new ArrayList<>(faults.stream().limit(MAX_MEMBERS).toList());
    if (faults.isEmpty()) {
      sentences.add("This member has warnings that need attention.");
    }
    if (StatusSummary.countTolerableMemberFailures(status) <= 0) {
      sentences.add("The cluster may not survive another failure.");
    } else if (!ready.isEmpty()) {
      sentences.add("Ready to take over: " + StatusSummary.joinNames(ready) + ".");
    }
    sentences.add("See the warnings below.");
    return String.join(" ", sentences);
  }

  private static String describeFault(
      String name, boolean isLeader, boolean witness, ComponentReadiness problem) {
    String subject = problem.componentName();
    if (witness || subject.equals(MemberReadiness.CLUSTER)) {
      return name + " reports a fault.";
    }
    if (!isLeader) {
      return "A failover to " + name + " would " + ReadinessSummary.describeImpact(problem) + ".";
    }
    return "The leader "
        + name
        + switch (problem.failoverImpact()) {
          case "delay" -> " is still catching up.";
          case "outage" -> " is not ready to serve clients, so their requests may fail.";
          case "not-replicated" -> " serves clients, but does not replicate all changes.";
          default -> " is not ready and may " + ReadinessSummary.describeImpact(problem) + ".";
        };
  }
}
