package io.ssyncd.ctl.view;

import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.ReadinessSummary;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.MemberView.ComponentReadiness;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningGroups;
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

  static String format(StatusResponse status, int exitCode) {
    return switch (exitCode) {
      case ExitCode.OK -> "HEALTHY: " + describeHealthy(status);
      case ExitCode.NO_QUORUM -> "NO QUORUM: " + describeNoQuorum(status);
      default -> "DEGRADED: " + describeDegradedCluster(status);
    };
  }

  /** Says what was checked and what was not. It promises nothing about a failover. */
  private static String describeHealthy(StatusResponse status) {
    List<String> sentences = new ArrayList<>();
    sentences.add(
        status.isActiveActive()
            ? "All balancers are ready for clients, and their sessions are in sync."
            : "The sessions are in sync.");
    if (!status.replicatesSessions()) {
      sentences.set(0, "Replication works.");
    }
    if (status.hasClientPath()) {
      sentences.add(ClientPath.of(status).text());
    }
    if (StatusSummary.countTolerableMemberFailures(status) <= 0) {
      sentences.add("The cluster is too small to survive the failure of any member.");
    }
    if (!ReadinessSummary.expectedFailoverImpacts(status).isEmpty()) {
      sentences.set(0, "There is no fault, but a failover would have the known costs below.");
    }
    if (status.warnings().stream().anyMatch(each -> INCOMPLETE_CHECKS.contains(each.code()))) {
      sentences.add("The notices below name what is not checked or not replicated.");
    }
    if (status.toWarnings().stream().anyMatch(HaproxyWarning.HAPROXY_HOLD_MISSING::matches)) {
      sentences.add("A reload of HAProxy can move clients or skip bans, as a notice below says.");
    }
    if (!status.datasets().isEmpty()) {
      sentences.add(
          "If the leader crashes, datasets lose the writes since their last replicated snapshot.");
    }
    if (!status.sharedDirectories().isEmpty()) {
      sentences.add("If a host is destroyed, shared directories lose its unreplicated files.");
    }
    return String.join(" ", sentences);
  }

  private static String describeNoQuorum(StatusResponse status) {
    if (status.members().isEmpty()) {
      return "This member is not participating in its cluster. The warnings below give the reason.";
    }
    if (status.toWarnings().stream().anyMatch(HostWarning.DISK_FULL::matches)) {
      return "This member's disk is full, so it stores no changes. It keeps serving from its"
          + " replica, and resumes when space is free.";
    }
    if (status.toWarnings().stream()
        .map(WarningGroups::originalCodeOf)
        .anyMatch(HostWarning.DISK_FULL.code()::equals)) {
      return "This member commits no changes. Another member's disk is full, so that member"
          + " does not vote. The warnings below name it.";
    }
    if (status.toWarnings().stream().anyMatch(StatusHeadline::isOutside)) {
      return "This member commits no changes. A member cannot vote yet, or its peers refuse it."
          + " The warnings below say what it waits for.";
    }
    return "This member commits no changes. "
        + (status.isActiveActive()
            ? "Running daemons that reach each other still share new entries, bans and counts. "
            : "")
        + (StatusSummary.enoughVotersAreReachable(status)
            ? "Enough voters respond, but this member has no working leader. If this persists,"
                + " check that the other members can connect to this member's cluster port."
            : "Too few voters are reachable to elect a leader.");
  }

  private static boolean isOutside(Warning warning) {
    return ClusterWarning.NOT_A_MEMBER.matches(warning)
        || ClusterWarning.NOT_A_MEMBER.code().equals(WarningField.CAUSE.valueIn(warning));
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
      } else if (member.isActiveActive() && !member.isServing()) {
        faults.add(name + " is withdrawn.");
      } else if (member.isActiveActive() && problem.isPresent()) {
        faults.add(
            name + (problem.get().impact().equals("delay") ? " lags." : " reports a fault."));
      } else if (problem.isPresent()) {
        faults.add(describeFault(name, isLeader, member.witness(), problem.get()));
      } else if (!isLeader && ReadinessSummary.formatFailoverReadiness(member).equals("ready")) {
        ready.add(name);
      }
    }
    List<String> sentences = new ArrayList<>(faults.stream().limit(MAX_MEMBERS).toList());
    ClientPath path = ClientPath.of(status);
    if (path.isFailing()) {
      sentences.add(path.text());
      ClientPath.failingMembers(status).stream()
          .map(ColumnFormatter::abbreviateName)
          .forEach(ready::remove);
    } else if (faults.isEmpty()) {
      sentences.add(nameMembersWithFaults(status));
    }
    if (StatusSummary.countTolerableMemberFailures(status) <= 0) {
      sentences.add("The cluster may not survive another failure.");
    } else if (!ready.isEmpty() && !status.isActiveActive()) {
      sentences.add("Ready to take over: " + StatusSummary.joinNames(ready) + ".");
    }
    sentences.add("See the warnings below.");
    return String.join(" ", sentences);
  }

  /** A warning without a member is about the responding daemon. */
  private static String nameMembersWithFaults(StatusResponse status) {
    List<String> names =
        status.toWarnings().stream()
            .filter(warning -> WarningCatalogue.severityOf(warning).makesMemberUnhealthy())
            .map(warning -> warning.fields().getOrDefault(WarningField.MEMBER.key(), status.node()))
            .distinct()
            .sorted()
            .map(ColumnFormatter::abbreviateName)
            .toList();
    return names.isEmpty()
        ? "This member has warnings that need attention."
        : StatusSummary.joinNames(names)
            + (names.size() == 1 ? " has" : " have")
            + " warnings that need attention.";
  }

  private static String describeFault(
      String name, boolean isLeader, boolean witness, ComponentReadiness problem) {
    String subject = problem.subject();
    if (witness || subject.equals(MemberReadiness.CLUSTER)) {
      return name + " reports a fault.";
    }
    if (!isLeader) {
      return "A failover to " + name + " would " + ReadinessSummary.describeImpact(problem) + ".";
    }
    return "The leader "
        + name
        + switch (problem.impact()) {
          case "delay" -> " is still catching up.";
          case "outage" -> " is not ready to serve clients, so their requests may fail.";
          case "not-replicated" -> " serves clients, but does not replicate all changes.";
          default -> " is not ready and may " + ReadinessSummary.describeImpact(problem) + ".";
        };
  }
}
