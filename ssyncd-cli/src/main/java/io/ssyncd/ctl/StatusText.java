package io.ssyncd.ctl;

import io.ssyncd.cli.ReadinessVerdicts;
import io.ssyncd.cli.Verdicts;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.Keepalived;
import io.ssyncd.cli.response.StatusResponse.StandbySync;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Formats the output of {@code ssyncdctl status} for 80 columns: first the summary, then the
 * details.
 */
final class StatusText {
  /** The track file value that ssyncd writes to force keepalived into the FAULT state. */
  private static final int TRACK_FAULT = -254;

  private static final int ADDRESS_WIDTH = 30;

  private final StringBuilder out = new StringBuilder();
  private final StatusResponse status;
  private final Instant now;
  private final int mostRows;

  private StatusText(StatusResponse status, Instant now, int mostRows) {
    this.status = status;
    this.now = now;
    this.mostRows = mostRows;
  }

  /**
   * Renders the daemon's response.
   *
   * @param mostRows the maximum number of rows in a table
   */
  static String of(Answer answer, Instant now, int mostRows, Verbosity verbosity) {
    boolean verbose = verbosity == Verbosity.VERBOSE;
    StatusResponse status = new StatusResponse(answer.result());
    StatusText text = new StatusText(status, now, mostRows);
    text.out.append(Prose.of("", "  ", Headline.of(answer))).append('\n');
    text.answers();
    if (verbose) {
      text.internals();
    }
    if (!status.members().isEmpty()) {
      text.members();
      if (verbose) {
        text.positions();
      }
    }
    text.out.append(FeedsText.of(status, now, mostRows, verbosity));
    text.materialise(verbose);
    text.plannedCosts();
    text.out.append(WarningsText.of(status.warnings()));
    return text.out.toString();
  }

  private void answers() {
    fact("Member  ", Columns.fit(status.node(), 24) + " (this host)");
    fact("Leader  ", Verdicts.leader(status, Columns::name));
    vip(status.keepalived());
    fact("Quorum  ", Verdicts.quorum(status));
    fact("Records ", Verdicts.sync(status, Columns::name));
    if (!status.files().isEmpty()) {
      fact("Files   ", Verdicts.files(status, Columns::name));
    }
    status.datasets().forEach(set -> fact("Dataset ", DataText.brief(set)));
    if (!status.awaited().isEmpty()) {
      fact("Upgrade ", Verdicts.upgrade(status, Columns::name));
    }
  }

  private void internals() {
    fact("State   ", status.role() + ", " + status.state() + since());
    fact(
        "Raft    ",
        "term "
            + status.term()
            + ", epoch "
            + status.epoch()
            + ", commit index "
            + status.commitIndex()
            + ", applied index "
            + status.appliedIndex());
    Keepalived keepalived = status.keepalived();
    for (Map.Entry<String, String> each : keepalived.instances().entrySet()) {
      fact("VRRP    ", "instance " + each.getKey() + " is " + each.getValue());
    }
    if (keepalived.hasTrack()) {
      fact("Track   ", keepalived.track() + ": " + keepalived.trackWhy());
    }
  }

  private String since() {
    String since = status.stateSince();
    try {
      Duration age = Duration.between(Instant.parse(since), now);
      return " since " + Ages.second(since) + " (" + Ages.of(age) + ")";
    } catch (DateTimeParseException none) {
      return "";
    }
  }

  private void fact(String what, String text) {
    out.append(Prose.of(what + " ", " ".repeat(9), text));
  }

  /**
   * Appends the line that names the VIP holder. The line is omitted if no member is known to
   * monitor a VIP.
   */
  private void vip(Keepalived keepalived) {
    String local = keepalived.vip();
    List<String> holders = new ArrayList<>();
    for (MemberView member : status.members()) {
      boolean holds =
          isSelf(member) ? local.equals("here") : member.reachable() && member.holdsVip();
      if (holds) {
        holders.add(Columns.name(member.name()));
      }
    }
    if (!holders.isEmpty()) {
      fact("VIP     ", "on " + Verdicts.names(holders) + fault(keepalived));
    } else if (!local.equals("unwatched")) {
      String where =
          switch (local) {
            case "here" -> "on this host";
            case "elsewhere" -> "not on this host";
            default -> "holder unknown";
          };
      fact("VIP     ", where + fault(keepalived));
    }
  }

  /**
   * Describes why keepalived is in the FAULT state, or returns an empty string. With {@code gate =
   * strict}, ssyncd deliberately keeps standbys in FAULT, which is not reported as an error.
   */
  private static String fault(Keepalived keepalived) {
    if (keepalived.track() <= TRACK_FAULT) {
      return "; ssyncd keeps the VIP off this host: " + keepalived.trackWhy();
    }
    for (Map.Entry<String, String> each : keepalived.instances().entrySet()) {
      if (each.getValue().equals("FAULT")) {
        return "; keepalived on this host reports FAULT for " + each.getKey();
      }
    }
    return "";
  }

  private boolean isSelf(MemberView member) {
    return member.name().equals(status.node());
  }

  private void members() {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 14),
            Grid.left("ROLE", 9),
            Grid.left("READINESS", 11),
            Grid.left("LAST CONTACT", 12),
            Grid.left("ADDRESS", ADDRESS_WIDTH));
    int rows = 0;
    for (MemberView member : status.members()) {
      if (rows++ < mostRows) {
        grid.rowWithLongEnd(
            member.name(),
            MembersText.role(member),
            ReadinessVerdicts.word(member),
            lastContact(member),
            member.address());
      }
    }
    if (rows > mostRows) {
      grid.line("and " + (rows - mostRows) + " more; see ssyncdctl members");
    }
    out.append('\n').append(grid);
  }

  private String lastContact(MemberView member) {
    if (isSelf(member)) {
      return "(this host)";
    }
    OptionalLong ms = member.lastContactMs();
    return ms.isPresent() ? Ages.ago(Duration.ofMillis(ms.getAsLong())) : "-";
  }

  private void positions() {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 14),
            Grid.left("STATE", 9),
            Grid.right("APPLIED INDEX", 14),
            Grid.right("LAG ENTRIES", 12),
            Grid.right("LAG MS", 8));
    int rows = 0;
    for (MemberView member : status.members()) {
      if (rows++ < mostRows) {
        grid.row(
            member.name(),
            member.state(),
            MembersText.number(member.appliedIndex()),
            MembersText.lag(member, member.lagEntries()),
            MembersText.lag(member, member.lagMs()));
      }
    }
    out.append('\n').append(grid);
  }

  /**
   * Appends a line for each farm or table whose standby sync (writing replicated records to the
   * local proxy or kernel) is paused. In verbose mode, appends the lag of all of them.
   */
  private void materialise(boolean verbose) {
    for (StandbySync sink : status.standbySyncs()) {
      boolean paused = sink.isPaused();
      String lag = sink.lagEntries() + " log entries behind";
      String text =
          "Standby sync of "
              + FeedsText.label(sink)
              + " is "
              + (paused
                  ? "paused" + (verbose ? " and " + lag : "") + ": " + sink.pauseReason()
                  : lag + ".");
      if (paused || verbose) {
        out.append(Prose.of("", "  ", text));
      }
    }
  }

  private void plannedCosts() {
    List<String> costs = ReadinessVerdicts.plannedCosts(status);
    costs.stream().limit(mostRows).forEach(cost -> out.append(Prose.of("", "  ", cost)));
    if (costs.size() > mostRows) {
      out.append("and ")
          .append(costs.size() - mostRows)
          .append(" more; see ssyncdctl status --all\n");
    }
  }
}
