package io.ssyncd.cli;

import io.ssyncd.cli.response.ClusterView;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetSummary;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningType;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Builds the summary lines at the top of the {@code ssyncdctl status} output from the daemon's
 * response. Methods that print member names take a function that formats each name.
 */
public final class StatusSummary {
  /** The maximum number of names in a list; further names are only counted. */
  private static final int MAX_NAMES = 3;

  /** The summary for a daemon that knows no cluster members, not even itself. */
  private static final String NOT_IN_CLUSTER = "unknown, because this member is not in a cluster";

  private StatusSummary() {}

  /**
   * Returns the leader's name and what the leader is doing, such as taking over or replicating its
   * changes.
   */
  public static String describeLeader(ClusterView status, UnaryOperator<String> formatName) {
    Optional<String> leader = status.leader();
    if (status.members().isEmpty()) {
      return NOT_IN_CLUSTER;
    }
    if (leader.isEmpty()) {
      return "NONE";
    }
    String state =
        members(status).filter(status::isLeader).findFirst().flatMap(MemberView::state).orElse("");
    return formatName.apply(leader.get())
        + switch (state) {
          case "INGESTING" ->
              status.isActiveActive()
                  ? ", committing the changes of all balancers"
                  : ", replicating its changes to the other members";
          case "ELECTED", "CAUGHT_UP" -> ", taking over";
          case "VERIFIED" -> ", not replicating its changes to the other members";
          case "WRITING" -> ", taking over: restoring replicated records into its proxy or kernel";
          case "DRAINING" -> ", handing leadership to another member";
          default -> "";
        };
  }

  public static String describeReplicaConsistency(
      StatusResponse status, UnaryOperator<String> formatName) {
    long all = members(status).count();
    if (all == 0) {
      return NOT_IN_CLUSTER;
    }
    if (status.inSync()) {
      return all == 1 ? "this is the only member" : "all " + all + " members are in sync";
    }
    if (warningsOfType(status, ClusterWarning.DIGEST_DIFFERS).findAny().isPresent()) {
      return "NOT IN SYNC: members hold different records; run ssyncdctl digest";
    }
    List<String> unreachable = names(status, member -> !member.reachable(), formatName);
    if (!unreachable.isEmpty()) {
      return "NOT IN SYNC: cannot reach " + joinNames(unreachable);
    }
    if (!status.quorum()) {
      return "NOT IN SYNC: no change can be committed without a quorum";
    }
    List<String> behind = names(status, member -> member.lagEntries().orElse(1L) > 0, formatName);
    return behind.isEmpty()
        ? "NOT IN SYNC"
        : "replicating; the newest changes have not yet reached " + joinNames(behind);
  }

  public static String describeQuorum(ClusterView status) {
    if (status.members().isEmpty()) {
      return NOT_IN_CLUSTER;
    }
    long voters = voters(status).count();
    String count =
        countReachableVoters(status)
            + " of "
            + voters
            + " voters reachable, "
            + quorumSize(status)
            + " needed";
    if (!status.quorum()) {
      return "LOST: " + count + (enoughVotersAreReachable(status) ? ", but no working leader" : "");
    }
    long inMaintenance = countMembersInMaintenance(status);
    long spare = countTolerableMemberFailures(status);
    return (spare > 0
            ? count + "; " + spare + (spare == 1 ? " more member" : " more members") + " may fail"
            : "AT RISK: " + count + "; no further member may fail")
        + (inMaintenance > 0 ? "; " + inMaintenance + " in maintenance mode" : "");
  }

  /**
   * Returns how many more members may fail before the cluster loses its quorum or has no load
   * balancer left to serve clients.
   */
  public static long countTolerableMemberFailures(ClusterView status) {
    long serving = members(status).filter(m -> m.reachable() && !m.witness()).count();
    return Math.min(
        countReachableVoters(status) - quorumSize(status),
        serving - countMembersInMaintenance(status) - 1);
  }

  public static boolean enoughVotersAreReachable(ClusterView status) {
    return countReachableVoters(status) >= quorumSize(status);
  }

  private static long quorumSize(ClusterView status) {
    return voters(status).count() / 2 + 1;
  }

  private static long countReachableVoters(ClusterView status) {
    return voters(status).filter(MemberView::reachable).count();
  }

  private static Stream<MemberView> voters(ClusterView status) {
    return members(status).filter(MemberView::voter);
  }

  /**
   * Counts the reachable members that are in maintenance mode, using the warning that the status
   * contains for each of them.
   */
  private static long countMembersInMaintenance(ClusterView status) {
    return warningsOfType(status, ClusterWarning.OUT_OF_SERVICE)
        .map(WarningField.MEMBER::valueIn)
        .filter(name -> name != null && isReachable(status, name))
        .count();
  }

  private static boolean isReachable(ClusterView status, String name) {
    return members(status).anyMatch(m -> m.name().equals(name) && m.reachable());
  }

  public static String describeFileSets(StatusResponse status, UnaryOperator<String> formatName) {
    List<String> differing = new ArrayList<>();
    for (FileSetSummary set : status.fileSetSummaries()) {
      if (!set.equal()) {
        List<String> members = set.apart().stream().map(formatName).toList();
        differing.add(
            formatName.apply(set.name())
                + (set.number().isEmpty()
                    ? " has no published version yet"
                    : " differs on " + joinNames(members)));
      }
    }
    int all = status.fileSetSummaries().size();
    return differing.isEmpty()
        ? (all == 1 ? "1 file set is" : all + " file sets are") + " equal on all members"
        : "NOT EQUAL: " + joinNames(differing) + "; see ssyncdctl files status";
  }

  public static String describeMembersAwaitingUpgrade(
      StatusResponse status, UnaryOperator<String> formatName) {
    return "waiting for "
        + joinNames(status.awaited().stream().map(formatName).toList())
        + "; every member must be reachable and run this release";
  }

  private static Stream<Warning> warningsOfType(ClusterView status, WarningType warningType) {
    return status.toWarnings().stream().filter(warningType::matches);
  }

  static List<String> names(
      ClusterView status, Predicate<MemberView> filter, UnaryOperator<String> formatName) {
    return members(status).filter(filter).map(MemberView::name).map(formatName).toList();
  }

  private static Stream<MemberView> members(ClusterView status) {
    return status.members().stream();
  }

  /** Joins up to three names with commas, and appends the number of remaining names. */
  public static String joinNames(List<String> names) {
    if (names.size() <= MAX_NAMES) {
      return String.join(", ", names);
    }
    return String.join(", ", names.subList(0, MAX_NAMES))
        + " and "
        + (names.size() - MAX_NAMES)
        + " more";
  }
}
