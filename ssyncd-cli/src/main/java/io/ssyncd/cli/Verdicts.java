package io.ssyncd.cli;

import io.ssyncd.cli.response.ClusterView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.FileSetSummary;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Builds the summary lines at the top of {@code status} from its JSON document. The caller supplies
 * the function that formats names.
 */
public final class Verdicts {
  /** The maximum number of names in a list; further names are only counted. */
  private static final int MAX_NAMES = 3;

  /** The summary for a daemon that knows no cluster members, not even itself. */
  private static final String OUTSIDE = "unknown, because this member is not in a cluster";

  private Verdicts() {}

  /** Returns the leader's name and current activity. */
  public static String leader(ClusterView status, UnaryOperator<String> shown) {
    Optional<String> leader = status.leader();
    if (status.members().isEmpty()) {
      return OUTSIDE;
    }
    if (leader.isEmpty()) {
      return "NONE";
    }
    String state =
        members(status).filter(status::isLeader).map(MemberView::state).findFirst().orElse("");
    return shown.apply(leader.get())
        + switch (state) {
          case "INGESTING" -> ", replicating its changes to the other members";
          case "ELECTED", "CAUGHT_UP" -> ", taking over";
          case "VERIFIED" -> ", not replicating its changes to the other members";
          case "WRITING" -> ", taking over: restoring replicated records into its Pound or kernel";
          case "DRAINING" -> ", handing leadership to another member";
          default -> "";
        };
  }

  /** Returns a summary of whether all members hold the same records. */
  public static String sync(StatusResponse status, UnaryOperator<String> shown) {
    long all = members(status).count();
    if (all == 0) {
      return OUTSIDE;
    }
    if (status.inSync()) {
      return all == 1 ? "this is the only member" : "all " + all + " members are in sync";
    }
    List<String> away = new ArrayList<>();
    List<String> behind = new ArrayList<>();
    members(status)
        .forEach(
            member -> {
              if (!member.reachable()) {
                away.add(shown.apply(member.name()));
              } else if (member.lagEntries().orElse(1) > 0) {
                behind.add(shown.apply(member.name()));
              }
            });
    if (warnings(status, WarningCatalogue.DIGEST_DIFFERS).findAny().isPresent()) {
      return "NOT IN SYNC: members hold different records; run ssyncdctl digest";
    }
    if (!away.isEmpty()) {
      return "NOT IN SYNC: cannot reach " + names(away);
    }
    if (!status.quorum()) {
      return "NOT IN SYNC: no change can be committed without a quorum";
    }
    return behind.isEmpty()
        ? "NOT IN SYNC"
        : "replicating; the newest changes have not yet reached " + names(behind);
  }

  /** Returns a summary of the quorum, including how many more members may fail. */
  public static String quorum(ClusterView status) {
    if (status.members().isEmpty()) {
      return OUTSIDE;
    }
    long voters = voters(status).count();
    String count =
        reachableVoters(status)
            + " of "
            + voters
            + " voters reachable, "
            + needed(status)
            + " needed";
    if (!status.quorum()) {
      return "LOST: " + count + (enoughVotersAreReachable(status) ? ", but no working leader" : "");
    }
    long aside = outOfService(status);
    long spare = spareMembers(status);
    return (spare > 0
            ? count + "; " + spare + (spare == 1 ? " more member" : " more members") + " may fail"
            : "AT RISK: " + count + "; no further member may fail")
        + (aside > 0 ? "; " + aside + " in maintenance mode" : "");
  }

  /** Returns how many more members may fail while a quorum and one balancer remain. */
  public static long spareMembers(ClusterView status) {
    long serving = members(status).filter(m -> m.reachable() && !m.witness()).count();
    return Math.min(reachableVoters(status) - needed(status), serving - outOfService(status) - 1);
  }

  /** Returns whether the reachable voters could form a quorum. */
  public static boolean enoughVotersAreReachable(ClusterView status) {
    return reachableVoters(status) >= needed(status);
  }

  private static long needed(ClusterView status) {
    return voters(status).count() / 2 + 1;
  }

  private static long reachableVoters(ClusterView status) {
    return voters(status).filter(MemberView::reachable).count();
  }

  private static Stream<MemberView> voters(ClusterView status) {
    return members(status).filter(MemberView::voter);
  }

  /**
   * Counts the reachable members in maintenance mode. The warnings of release 1.0.0 have no member
   * field, so each of them counts.
   */
  private static long outOfService(ClusterView status) {
    return warnings(status, WarningCatalogue.OUT_OF_SERVICE)
        .map(WarningField.MEMBER::of)
        .filter(name -> name == null || isReachable(status, name))
        .count();
  }

  private static boolean isReachable(ClusterView status, String name) {
    return members(status).anyMatch(m -> m.name().equals(name) && m.reachable());
  }

  /** Returns a summary of whether the file sets are equal on all members. */
  public static String files(StatusResponse status, UnaryOperator<String> shown) {
    List<String> apart = new ArrayList<>();
    for (FileSetSummary set : status.files()) {
      if (!set.equal()) {
        List<String> members = new ArrayList<>();
        set.apart().forEach(member -> members.add(shown.apply(member)));
        apart.add(
            shown.apply(set.name())
                + (set.isUnpublished()
                    ? " has no published version yet"
                    : " differs on " + names(members)));
      }
    }
    int all = status.files().size();
    return apart.isEmpty()
        ? (all == 1 ? "1 file set is" : all + " file sets are") + " equal on all members"
        : "NOT EQUAL: " + names(apart) + "; see ssyncdctl files status";
  }

  /** Returns a summary that names the members for which a rolling upgrade is waiting. */
  public static String upgrade(StatusResponse status, UnaryOperator<String> shown) {
    List<String> awaited = new ArrayList<>();
    status.awaited().forEach(member -> awaited.add(shown.apply(member)));
    return "waiting for "
        + names(awaited)
        + "; do not change pound.cfg until all members run this release";
  }

  private static Stream<Warning> warnings(ClusterView status, WarningCatalogue entry) {
    return status.warnings().stream().map(WarningView::toWarning).filter(entry::matches);
  }

  private static Stream<MemberView> members(ClusterView status) {
    return status.members().stream();
  }

  /** Joins up to three names with commas, and appends the number of remaining names. */
  public static String names(List<String> all) {
    if (all.size() <= MAX_NAMES) {
      return String.join(", ", all);
    }
    return String.join(", ", all.subList(0, MAX_NAMES))
        + " and "
        + (all.size() - MAX_NAMES)
        + " more";
  }
}
