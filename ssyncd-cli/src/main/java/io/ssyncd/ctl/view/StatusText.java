package io.ssyncd.ctl.view;

import io.ssyncd.cli.BalancerSummary;
import io.ssyncd.cli.ReadinessSummary;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.IngestStatusView;
import io.ssyncd.cli.response.StatusResponse.KeepalivedStatus;
import io.ssyncd.cli.response.StatusResponse.Leadership;
import io.ssyncd.cli.response.StatusResponse.StandbySyncStatus;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Formats the output of {@code ssyncdctl status} for 80 columns: first the summary, then the
 * details.
 */
public final class StatusText {
  /**
   * The value that ssyncd writes to keepalived's track file to force keepalived into the FAULT
   * state.
   */
  private static final int TRACK_FAULT = -254;

  static final String SEE_ALL = "; see ssyncdctl status --all";

  private static final int ADDRESS_WIDTH = 30;

  /** A serving member advances the time of its last service every 5 s. */
  private static final Duration SERVING_NOW = Duration.ofSeconds(10);

  private final StringBuilder out = new StringBuilder();
  private final StatusResponse status;
  private final Instant now;
  private final int maxRows;

  private StatusText(StatusResponse status, Instant now, int maxRows) {
    this.status = status;
    this.now = now;
    this.maxRows = maxRows;
  }

  /**
   * Formats the daemon's response to {@code ssyncdctl status} as text.
   *
   * @param maxRows the maximum number of rows in a table
   * @param verbose also shows Raft log indexes, internal states and write counts
   */
  public static String format(
      StatusResponse status, int exitCode, Instant now, int maxRows, boolean verbose) {
    StatusText text = new StatusText(status, now, maxRows);
    text.out.append(WordWrapper.paragraph(StatusHeadline.format(status, exitCode))).append('\n');
    text.appendSummary();
    if (verbose) {
      text.appendRaftAndKeepalivedDetails();
    }
    if (!status.members().isEmpty()) {
      if (status.isActiveActive()) {
        text.out
            .append('\n')
            .append(MembersText.formatBalancers(status, maxRows, /* withReadiness= */ false));
      } else {
        text.appendMemberTable();
      }
      if (verbose) {
        text.appendLogPositionTable();
      }
    }
    text.out.append(FarmAndTableStatusText.format(status, now, maxRows, verbose));
    if (verbose) {
      text.appendStandbySyncLag();
    }
    text.appendExpectedFailoverImpacts();
    text.out.append(WarningsText.format(status.warnings()));
    return text.out.toString();
  }

  private void appendSummary() {
    appendLabeledLine("Member  ", ColumnFormatter.abbreviate(status.node(), 24) + " (this host)");
    appendLabeledLine(
        "Leader  ", StatusSummary.describeLeader(status, ColumnFormatter::abbreviateName));
    appendVipHolder(status.keepalived());
    if (status.isActiveActive()) {
      appendLabeledLine(
          "Serving ", BalancerSummary.describeServing(status, ColumnFormatter::abbreviateName));
    } else if (status.hasClientPath()) {
      appendLastServed();
    }
    appendLabeledLine("Quorum  ", StatusSummary.describeQuorum(status));
    appendLabeledLine(
        "Records ",
        StatusSummary.describeReplicaConsistency(status, ColumnFormatter::abbreviateName));
    status.sources().forEach(this::appendSums);
    ProbeText.summarise(status.probes(), maxRows)
        .forEach(line -> appendLabeledLine("Probe   ", line));
    if (!status.fileSetSummaries().isEmpty()) {
      appendLabeledLine(
          "Files   ", StatusSummary.describeFileSets(status, ColumnFormatter::abbreviateName));
    }
    status
        .sharedDirectories()
        .forEach(set -> appendLabeledLine("Shared  ", DirectoryText.formatSummary(set)));
    status.datasets().forEach(set -> appendLabeledLine("Dataset ", DatasetText.formatSummary(set)));
    if (!status.awaited().isEmpty()) {
      appendLabeledLine(
          "Upgrade ",
          StatusSummary.describeMembersAwaitingUpgrade(status, ColumnFormatter::abbreviateName));
    }
  }

  private void appendSums(IngestStatusView source) {
    long tables = source.figure("haproxy_summed_tables");
    if (tables > 0) {
      appendLabeledLine(
          "Sums    ",
          "%d %s; counters arrive from %d of %d other balancers"
              .formatted(
                  tables,
                  tables == 1 ? "table" : "tables",
                  source.figure("haproxy_summed_balancers"),
                  BalancerSummary.countBalancers(status) - 1));
    }
  }

  /** The line is omitted until some balancer is known to have served. */
  private void appendLastServed() {
    if (status.members().stream().anyMatch(member -> member.lastServed().isPresent())) {
      appendLabeledLine(
          "Served  ",
          status.members().stream()
              .filter(member -> !member.witness())
              .limit(maxRows)
              .map(
                  member ->
                      ColumnFormatter.abbreviateName(member.name())
                          + " "
                          + formatLastServed(member))
              .collect(Collectors.joining(", ")));
    }
  }

  private String formatLastServed(MemberView member) {
    boolean ingests = member.state().orElse("").equals("INGESTING");
    return member
        .lastServed()
        .map(time -> Duration.between(Instant.parse(time), now))
        .map(age -> ingests && age.compareTo(SERVING_NOW) < 0 ? "now" : TimeText.formatAgo(age))
        .orElse("not on record");
  }

  private void appendRaftAndKeepalivedDetails() {
    appendLabeledLine(
        "State   ", status.role() + ", " + status.state() + formatTimeInCurrentState());
    appendLabeledLine(
        "Raft    ",
        "term "
            + status.term()
            + ", epoch "
            + status.epoch()
            + ", commit index "
            + status.commitIndex()
            + ", applied index "
            + status.appliedIndex());
    status
        .extras()
        .clusterIdentity()
        .ifPresent(id -> appendLabeledLine("Cluster ", "identity " + id));
    Leadership leadership = status.leadership();
    leadership
        .rule()
        .ifPresent(
            rule -> appendLabeledLine("Rule    ", rule + ": " + leadership.why().orElse("")));
    KeepalivedStatus keepalived = status.keepalived();
    boolean forced = forcesFault(keepalived);
    for (Map.Entry<String, String> each : keepalived.instances().entrySet()) {
      String note =
          forced && each.getValue().equals("FAULT") ? ", as intended by the track value below" : "";
      appendLabeledLine("VRRP    ", "instance " + each.getKey() + " is " + each.getValue() + note);
    }
    if (keepalived.track().isPresent()) {
      String effect = forced ? " (keeps the VIP off this host): " : ": ";
      appendLabeledLine(
          "Track   ", keepalived.track().get() + effect + keepalived.trackWhy().orElse(""));
    }
  }

  private String formatTimeInCurrentState() {
    String since = status.stateSince();
    try {
      Duration age = Duration.between(Instant.parse(since), now);
      return " since "
          + TimeText.formatTimestamp(since)
          + " ("
          + TimeText.formatDuration(age)
          + ")";
    } catch (DateTimeParseException none) {
      return "";
    }
  }

  private void appendLabeledLine(String label, String text) {
    out.append(WordWrapper.wrap(label + " ", " ".repeat(9), text));
  }

  /**
   * Appends the line that names the VIP holder. The line is omitted if no member is known to
   * monitor a VIP.
   */
  private void appendVipHolder(KeepalivedStatus keepalived) {
    String local = keepalived.vip();
    List<String> holders = new ArrayList<>();
    for (MemberView member : status.members()) {
      boolean holds =
          isSelf(member) ? local.equals("here") : member.reachable() && member.holdsVip();
      if (holds) {
        holders.add(ColumnFormatter.abbreviateName(member.name()));
      }
    }
    if (!holders.isEmpty()) {
      appendLabeledLine(
          "VIP     ",
          "on " + StatusSummary.joinNames(holders) + describeKeepalivedFault(keepalived));
    } else if (!local.equals("unwatched")) {
      String where =
          switch (local) {
            case "here" -> "on this host";
            case "elsewhere" -> "not on this host";
            default -> "holder unknown";
          };
      appendLabeledLine("VIP     ", where + describeKeepalivedFault(keepalived));
    }
  }

  /**
   * Describes why keepalived on this host is in the FAULT state, or returns an empty string if it
   * is not.
   *
   * <p>With the setting {@code gate = strict}, ssyncd deliberately forces FAULT on a standby to
   * keep the VIP off that host. The text then gives ssyncd's reason instead of reporting a
   * keepalived fault.
   */
  private static String describeKeepalivedFault(KeepalivedStatus keepalived) {
    if (forcesFault(keepalived)) {
      return "; ssyncd keeps the VIP off this host: " + keepalived.trackWhy().orElse("");
    }
    for (Map.Entry<String, String> each : keepalived.instances().entrySet()) {
      if (each.getValue().equals("FAULT")) {
        return "; keepalived on this host reports FAULT for " + each.getKey();
      }
    }
    return "";
  }

  private static boolean forcesFault(KeepalivedStatus keepalived) {
    return keepalived.track().orElse(0) <= TRACK_FAULT;
  }

  private boolean isSelf(MemberView member) {
    return member.name().equals(status.node());
  }

  private void appendMemberTable() {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 14),
            TextGrid.leftAlignedColumn("ROLE", 9),
            TextGrid.leftAlignedColumn("READINESS", 11),
            TextGrid.leftAlignedColumn("LAST CONTACT", 12),
            TextGrid.leftAlignedColumn("ADDRESS", ADDRESS_WIDTH));
    for (MemberView member : status.members()) {
      grid.addRowWrappingLastCell(
          member.name(),
          MembersText.roleLabel(member),
          ReadinessSummary.formatFailoverReadiness(member),
          formatLastContact(member),
          member.address());
    }
    out.append('\n').append(grid.format(maxRows, MembersText.SEE_MEMBERS));
  }

  private String formatLastContact(MemberView member) {
    if (isSelf(member)) {
      return "(this host)";
    }
    Optional<Long> ms = member.details().flatMap(MemberView.Details::lastContactMs);
    return ms.isPresent() ? TimeText.formatAgo(Duration.ofMillis(ms.get())) : "-";
  }

  private void appendLogPositionTable() {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 14),
            TextGrid.leftAlignedColumn("STATE", 9),
            TextGrid.rightAlignedColumn("APPLIED INDEX", 14),
            TextGrid.rightAlignedColumn("LAG ENTRIES", 12),
            TextGrid.rightAlignedColumn("LAG MS", 8));
    for (MemberView member : status.members().stream().limit(maxRows).toList()) {
      grid.addRow(
          member.name(),
          member.state().orElse("-"),
          MembersText.numberOrDash(member.appliedIndex()),
          MembersText.lagOrDash(member, member.lagEntries()),
          MembersText.lagOrDash(member, member.lagMs()));
    }
    out.append('\n').append(grid);
  }

  private void appendExpectedFailoverImpacts() {
    List<String> costs = ReadinessSummary.expectedFailoverImpacts(status);
    costs.stream().limit(maxRows).forEach(cost -> out.append(WordWrapper.paragraph(cost)));
    out.append(TextGrid.formatOmitted(costs.size() - maxRows, SEE_ALL));
  }

  /** Appends how far each of a follower's proxies and kernel tables lags behind the log. */
  private void appendStandbySyncLag() {
    for (StandbySyncStatus sink : status.extras().materialise().sinks()) {
      out.append(
          WordWrapper.paragraph(
              "Standby sync of %s is %d log entries behind."
                  .formatted(
                      FarmAndTableStatusText.formatFarmOrTableName(sink), sink.lagEntries())));
    }
  }
}
