package io.ssyncd.ctl.view;

import io.ssyncd.cli.BalancerSummary;
import io.ssyncd.cli.ReadinessSummary;
import io.ssyncd.cli.SessionLocationText;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.FarmOrTable;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.LeaderChangeView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.cli.response.TopResponse.FeedView;
import io.ssyncd.cli.response.TopResponse.RecordCountPerBackend;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.warning.WarningGroups;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Formats one screen of {@code ssyncdctl top} for 80 columns. The largest farms and backends come
 * first, and rows that do not fit are replaced by a count.
 */
public final class TopScreenFormatter {
  private static final int MAX_MEMBERS = 5;
  private static final int MAX_FAILOVERS = 3;
  private static final int MIN_ROWS = 2;

  private final TopResponse top;
  private final ReplicationRates rates;
  private final StringBuilder out = new StringBuilder();

  private TopScreenFormatter(TopResponse top, ReplicationRates rates) {
    this.top = top;
    this.rates = rates;
  }

  /**
   * Formats one screen of {@code ssyncdctl top}.
   *
   * @param availableLineCount the number of lines available; the tables have a minimum size, so the
   *     output may be longer if fewer than 20 lines are available
   */
  public static String format(TopResponse top, ReplicationRates rates, int availableLineCount) {
    TopScreenFormatter text = new TopScreenFormatter(top, rates);
    text.appendHeader();
    text.appendMemberTable();
    String failovers = text.formatRecentLeaderChangeList();
    int left = availableLineCount - text.usedLineCount() - (int) failovers.lines().count() - 2;
    List<TopScreenRow> feeds = text.buildRowsSortedByRecordCount();
    int backends = top.backends().size();
    int half = Math.max(MIN_ROWS, left / 2 - 2);
    text.appendFarmAndTableList(feeds, Math.max(half, left - backends - 4));
    text.appendBackendTable(
        Math.max(
            MIN_ROWS,
            availableLineCount - text.usedLineCount() - (int) failovers.lines().count() - 4));
    text.out.append(failovers);
    return text.out.toString();
  }

  private int usedLineCount() {
    return (int) out.chars().filter(c -> c == '\n').count();
  }

  private void appendLine(String text) {
    out.append(formatLine(text));
  }

  private static String formatLine(String text) {
    return ColumnFormatter.abbreviate(text, ColumnFormatter.MAX_LINE_WIDTH) + "\n";
  }

  private void appendHeader() {
    appendLine(
        "ssyncd "
            + ColumnFormatter.abbreviate(top.node(), 20)
            + "  "
            + TimeText.formatTimestamp(top.at())
            + "  "
            + top.state()
            + ", term "
            + top.term());
    appendLine("Leader " + StatusSummary.describeLeader(top, ColumnFormatter::abbreviateName));
    if (top.isActiveActive()) {
      appendLine(
          "Serving " + BalancerSummary.describeServing(top, ColumnFormatter::abbreviateName));
    }
    appendLine("Quorum " + StatusSummary.describeQuorum(top));
    appendLine(
        "Per second: "
            + ReplicationRates.formatRate(rates.logEntriesPerSecond())
            + " log entries, "
            + ReplicationRates.formatRate(rates.recordChangesPerSecond())
            + " record changes, "
            + ReplicationRates.formatRate(rates.totalEventsPerSecond())
            + " local events");
    List<String> causes =
        WarningGroups.groupByCause(top.toWarnings()).stream()
            .map(group -> WarningGroups.originalCodeOf(group.get(0)))
            .distinct()
            .toList();
    if (!causes.isEmpty()) {
      appendLine("Warnings: " + StatusSummary.joinNames(causes));
    }
  }

  private void appendMemberTable() {
    if (top.isActiveActive()) {
      out.append(MembersText.formatBalancers(top, MAX_MEMBERS, /* withReadiness= */ true));
      return;
    }
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 17),
            TextGrid.leftAlignedColumn("ROLE", 9),
            TextGrid.leftAlignedColumn("READINESS", 11),
            TextGrid.leftAlignedColumn("STATE", 9),
            TextGrid.rightAlignedColumn("APPLIED", 12),
            TextGrid.rightAlignedColumn("LAG", 8),
            TextGrid.rightAlignedColumn("LAG MS", 8));
    for (MemberView member : top.members()) {
      grid.addRow(
          member.name(),
          MembersText.roleLabel(member),
          ReadinessSummary.formatFailoverReadiness(member),
          member.state().orElse("-"),
          MembersText.numberOrDash(member.appliedIndex()),
          MembersText.lagOrDash(member, member.lagEntries()),
          MembersText.lagOrDash(member, member.lagMs()));
    }
    out.append(grid.format(MAX_MEMBERS, ""));
  }

  /**
   * One row of the {@code ssyncdctl top} screen, for one Pound farm, xt_recent table or nftables
   * map.
   *
   * @param ingestStatus the status of reading changes from the local Pound or kernel; null if this
   *     member reports none
   */
  private record TopScreenRow(
      FarmOrTable scope, long recordCount, @Nullable FeedView ingestStatus) {}

  private List<TopScreenRow> buildRowsSortedByRecordCount() {
    Map<String, FeedView> feeds = new HashMap<>();
    top.feeds().forEach(feed -> feeds.put(feed.label(), feed));
    List<TopScreenRow> all = new ArrayList<>();
    for (FarmOrTableRecordCount scope : top.scopes()) {
      FeedView feed = feeds.remove(scope.label());
      all.add(new TopScreenRow(scope, scope.records(), feed));
    }
    for (FeedView feed : feeds.values()) {
      all.add(
          new TopScreenRow(
              feed,
              FarmAndTableStatusText.coversAllTablesOrMaps(feed)
                  ? totalRecordsOfKind(feed.kind())
                  : 0,
              feed));
    }
    all.sort(
        Comparator.comparing((TopScreenRow row) -> -row.recordCount())
            .thenComparing(row -> row.scope().label()));
    return all;
  }

  private long totalRecordsOfKind(String kind) {
    return Lists.sum(top.scopes(), scope -> scope.kind().equals(kind) ? scope.records() : 0);
  }

  /**
   * Returns the column heading, which depends on whether the rows hold backend addresses (farms),
   * packet marks (nftables maps) or both.
   */
  private static String headingForBackendColumn(List<RecordCountPerBackend> backends) {
    long marks =
        backends.stream()
            .filter(backend -> backend.location().nftElementValue().startsWith("0x"))
            .count();
    return marks == 0 ? "BACKEND" : marks == backends.size() ? "MARK" : "BACKEND OR MARK";
  }

  private void appendFarmAndTableList(List<TopScreenRow> rows, int maxRows) {
    if (rows.isEmpty()) {
      return;
    }
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn(FarmAndTableStatusText.HEADING, 40),
            TextGrid.rightAlignedColumn("RECORDS", 10),
            TextGrid.leftAlignedColumn("LINK", 6),
            TextGrid.leftAlignedColumn("INGEST", 7),
            TextGrid.rightAlignedColumn("EVENTS/S", 12));
    for (TopScreenRow row : rows) {
      FeedView feed = row.ingestStatus();

      grid.addRow(
          FarmAndTableStatusText.formatFarmOrTableName(row.scope()),
          row.recordCount(),
          feed == null ? "" : feed.connected() ? "up" : "DOWN",
          feed == null
              ? ""
              : FarmAndTableStatusText.formatReplicationState(feed.ingesting(), feed.started()),
          feed != null
              ? ReplicationRates.formatRate(
                  rates.eventsPerSecondByFarmOrTable().getOrDefault(feed.label(), 0.0))
              : "");
    }
    out.append(grid.format(maxRows, ""));
  }

  private void appendBackendTable(int maxRows) {
    List<RecordCountPerBackend> backends = top.backends();
    if (backends.isEmpty()) {
      return;
    }
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn(FarmAndTableStatusText.HEADING, 23),
            TextGrid.leftAlignedColumn("PORT", 5),
            TextGrid.leftAlignedColumn("SERVICE", 16),
            TextGrid.leftAlignedColumn(headingForBackendColumn(backends), 24),
            TextGrid.rightAlignedColumn("RECORDS", 8));
    for (RecordCountPerBackend count : backends.stream().limit(maxRows).toList()) {
      RecordView backend = count.location();
      grid.addRow(
          backend.scope(),
          backend.hasListenerPort() ? Long.toString(backend.listenerPort()) : "-",
          !backend.hasService()
              ? ""
              : backend.isServiceConfiguredLocally()
                  ? SessionLocationText.serviceLabel(backend)
                  : "not on this host",
          SessionLocationText.backendLabel(backend),
          count.sessions());
    }
    out.append(grid);
    long omitted = Math.max(0, backends.size() - maxRows) + top.moreBackends();
    out.append(TextGrid.formatOmitted(omitted, ""));
  }

  private String formatRecentLeaderChangeList() {
    StringBuilder text = new StringBuilder();
    for (LeaderChangeView change : top.failovers().stream().limit(MAX_FAILOVERS).toList()) {
      text.append(formatLine(formatLeaderChange(change)));
    }
    return text.isEmpty() ? "" : "RECENT LEADER CHANGES\n" + text;
  }

  private static String formatLeaderChange(LeaderChangeView change) {
    String from = change.from().map(leader -> leader + " -> ").orElse("");
    return TimeText.formatTimestamp(change.at())
        + "  "
        + ColumnFormatter.abbreviate(from + change.to(), 24)
        + (change.leaderlessMs() > 0 ? ", no leader for " + change.leaderlessMs() + " ms" : "")
        + change.ingestingMs().map(ms -> ", ready after " + ms + " ms").orElse("");
  }
}
