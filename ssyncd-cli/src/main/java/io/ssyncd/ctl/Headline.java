package io.ssyncd.ctl;

import io.ssyncd.cli.ReadinessVerdicts;
import io.ssyncd.cli.Verdicts;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.MemberView.Subject;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.node.MemberReadiness;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Builds the health summary at the top of the {@code ssyncdctl status} output. The summary's first
 * word always matches the exit code.
 */
final class Headline {
  /**
   * The headline describes at most this many faulty members. The warnings below the headline name
   * all of them.
   */
  private static final int MAX_MEMBERS = 3;

  private Headline() {}

  static String of(Answer answer) {
    StatusResponse status = new StatusResponse(answer.result());
    return switch (answer.exit()) {
      case Exit.OK -> "HEALTHY: " + healthy(status);
      case Exit.NO_QUORUM -> "NO QUORUM: " + noQuorum(status);
      default -> "DEGRADED: " + degraded(status);
    };
  }

  private static String healthy(StatusResponse status) {
    if (Verdicts.spareMembers(status) <= 0) {
      return "Replication works, but the cluster is too small to survive the failure of any"
          + " member.";
    }
    if (!ReadinessVerdicts.isReported(status)) {
      return "Replication works. This daemon's release does not report readiness for a failover.";
    }
    if (!ReadinessVerdicts.plannedCosts(status).isEmpty()) {
      return "Replication works, but a failover would have known costs. They are listed"
          + " below.";
    }
    return status.datasets().isEmpty()
        ? "A failover now would lose nothing."
        : "A failover now would lose no sessions. If the leader crashes, datasets lose the writes"
            + " since their last replicated snapshot.";
  }

  private static String noQuorum(StatusResponse status) {
    if (status.members().isEmpty()) {
      return "This member is not participating in its cluster. The warnings below give the reason.";
    }
    return "This member replicates no changes. "
        + (Verdicts.enoughVotersAreReachable(status)
            ? "Enough voters respond, but this member has no working leader. If this persists,"
                + " check that the other members can connect to this member's cluster port."
            : "Too few voters are reachable to elect a leader.");
  }

  private static String degraded(StatusResponse status) {
    List<String> faults = new ArrayList<>();
    List<String> ready = new ArrayList<>();
    for (MemberView member : status.members()) {
      String name = Columns.name(member.name());
      boolean leads = status.isLeader(member);
      Optional<Subject> problem = ReadinessVerdicts.worstProblem(member);
      if (!member.reachable()) {
        faults.add(name + " is unreachable.");
      } else if (ReadinessVerdicts.isInMaintenance(member)) {
        faults.add(name + " is in maintenance mode.");
      } else if (problem.isPresent()) {
        faults.add(fault(name, leads, member.witness(), problem.get()));
      } else if (!leads && ReadinessVerdicts.word(member).equals("ready")) {
        ready.add(name);
      }
    }
    List<String> sentences = new ArrayList<>(faults.stream().limit(MAX_MEMBERS).toList());
    if (faults.isEmpty()) {
      sentences.add("This member has warnings that need attention.");
    }
    if (Verdicts.spareMembers(status) <= 0) {
      sentences.add("The cluster may not survive another failure.");
    } else if (!ready.isEmpty()) {
      sentences.add("Ready to take over: " + Verdicts.names(ready) + ".");
    }
    sentences.add("See the warnings below.");
    return String.join(" ", sentences);
  }

  private static String fault(String name, boolean leads, boolean witness, Subject problem) {
    String subject = problem.subject();
    if (witness || subject.equals(MemberReadiness.CLUSTER)) {
      return name + " reports a fault.";
    }
    if (!leads) {
      return "A failover to " + name + " would " + ReadinessVerdicts.effect(problem) + ".";
    }
    return "The leader "
        + name
        + switch (problem.impact()) {
          case "delay" -> " is still catching up.";
          case "outage" -> " is not ready to serve clients, so their requests may fail.";
          case "not-replicated" -> " serves clients, but does not replicate all changes.";
          default -> " is not ready and may " + ReadinessVerdicts.effect(problem) + ".";
        };
  }
}
