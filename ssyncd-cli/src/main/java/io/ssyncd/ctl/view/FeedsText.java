package io.ssyncd.ctl.view;

import io.ssyncd.cli.response.ScopeView;
import io.ssyncd.cli.response.SourceView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.Sink;
import io.ssyncd.cli.response.WriteResponse.ScopeReport;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import io.ssyncd.session.Feed;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Formats the section of {@code ssyncdctl status} that lists the Pound farms, xt_recent tables and
 * nftables maps, in 80 columns. Each row shows the record count, and whether this host can read and
 * write the records. Rows with problems come first, followed by those with the most records.
 */
public final class FeedsText {
  public static final String HEADING = "FARM, TABLE OR MAP";

  private final StringBuilder out = new StringBuilder();
  private final StatusResponse status;
  private final Instant now;
  private final int maxRows;

  private FeedsText(StatusResponse status, Instant now, int maxRows) {
    this.status = status;
    this.now = now;
    this.maxRows = maxRows;
  }

  static String format(StatusResponse status, Instant now, int maxRows, Verbosity verbosity) {
    boolean verbose = verbosity == Verbosity.VERBOSE;
    FeedsText text = new FeedsText(status, now, maxRows);
    text.appendFeedTable(verbose);
    if (verbose) {
      text.appendLastWrites();
    }
    return text.out.toString();
  }

  /**
   * One row of the status output, for one Pound farm, xt_recent table or nftables map.
   *
   * @param source the status of reading local changes; an empty view if this member has no such
   *     status
   * @param sink the status of writing records locally; an empty view if this member has no such
   *     status
   */
  private record Row(String name, long records, SourceView source, Sink sink) {
    boolean hasProblem() {
      return !source.isAbsent()
          && source.isReplicationStarted()
          && (!source.connected() || sink.hasLastError());
    }
  }

  private void appendFeedTable(boolean verbose) {
    List<Row> rows = buildRows();
    if (rows.isEmpty()) {
      return;
    }
    rows.sort(
        Comparator.comparing(Row::hasProblem)
            .reversed()
            .thenComparing(Comparator.comparing(Row::records).reversed())
            .thenComparing(Row::name));
    List<Row> shown = rows.subList(0, Math.min(maxRows, rows.size()));
    TextGrid grid = verbose ? detailTable(shown) : summaryTable(shown);
    if (rows.size() > maxRows) {
      grid.addLine("and " + (rows.size() - maxRows) + " more; see ssyncdctl status --all");
    }
    out.append('\n').append(grid);
    appendUnreplicatedSessionNotes();
  }

  private static TextGrid summaryTable(List<Row> rows) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftColumn(HEADING, 38),
            TextGrid.rightColumn("RECORDS", 10),
            TextGrid.leftColumn("ON THIS HOST", 30));
    rows.forEach(row -> grid.addRow(row.name(), row.records(), localStateLabel(row)));
    return grid;
  }

  private static String localStateLabel(Row row) {
    if (row.source().isAbsent()) {
      return "";
    }
    if (!row.source().isReplicationStarted()) {
      return "replication stopped";
    }
    if (!row.source().connected()) {
      return "NOT CONNECTED";
    }
    return row.sink().hasLastError() ? "WRITE FAILED; see --verbose" : "OK";
  }

  private TextGrid detailTable(List<Row> rows) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftColumn(HEADING, 26),
            TextGrid.rightColumn("RECORDS", 8),
            TextGrid.leftColumn("LINK", 4),
            TextGrid.leftColumn("INGEST", 7),
            TextGrid.leftColumn("SINK", 8),
            TextGrid.rightColumn("EVENTS", 9),
            TextGrid.rightColumn("LAST WRITE", 10));
    for (Row row : rows) {
      boolean hasSource = !row.source().isAbsent();
      grid.addRow(
          row.name(),
          row.records(),
          !hasSource ? "" : row.source().connected() ? "up" : "DOWN",
          !hasSource ? "" : ingestColumnText(row.source()),
          !hasSource ? "" : row.sink().state(),
          hasSource ? MembersText.numberOrDash(row.source().eventCount()) : "",
          hasSource ? TimeText.formatAgo(row.sink().lastWrite(), now) : "");
    }
    return grid;
  }

  /**
   * Returns whether a status entry stands for all xt_recent tables or all nftables maps, rather
   * than for a single farm, table or map.
   */
  static boolean coversAllTablesOrMaps(ScopeView source) {
    return source.scope().equals(Feed.ALL_TABLES) && !source.kind().equals(RecordKindArgument.HTTP);
  }

  /**
   * Returns the display name of a farm, table or map, or a label such as {@code nft (all maps)} for
   * an entry that stands for all tables or maps.
   */
  static String label(ScopeView source) {
    String kind = source.kind();
    return coversAllTablesOrMaps(source)
        ? kind + " (" + RecordKindLabels.of(kind).allScopesLabel() + ")"
        : ReplicationRates.kindAndScopeLabel(source);
  }

  private static String ingestColumnText(SourceView source) {
    if (source.isReplicatingLocalChanges()) {
      return "yes";
    }
    return source.isReplicationStarted() ? "no" : "stopped";
  }

  private List<Row> buildRows() {
    Map<String, Long> unlistedCounts = new TreeMap<>();
    Map<String, Map<String, Long>> sessions = status.recordCounts();
    for (Map.Entry<String, Map<String, Long>> kind : sessions.entrySet()) {
      for (Map.Entry<String, Long> scope : kind.getValue().entrySet()) {
        unlistedCounts.put(kind.getKey() + " " + scope.getKey(), scope.getValue());
      }
    }
    List<Row> rows = new ArrayList<>();
    List<SourceView> sources = status.sources();
    for (int i = 0; i < sources.size(); i++) {
      SourceView source = sources.get(i);
      String kind = source.kind();
      String name = ReplicationRates.kindAndScopeLabel(source);
      Long records = unlistedCounts.remove(name);
      // One status entry may stand for all xt_recent tables or all nftables maps. The row for such
      // an entry shows their total record count.
      boolean all = coversAllTablesOrMaps(source);
      rows.add(
          new Row(
              label(source),
              all
                  ? sumCounts(sessions.getOrDefault(kind, Map.of()))
                  : records == null ? 0 : records,
              source,
              status.sinkForSourceAt(i)));
    }
    unlistedCounts.forEach(
        (name, records) -> rows.add(new Row(name, records, SourceView.absent(), Sink.absent())));
    return rows;
  }

  private static long sumCounts(Map<String, Long> counts) {
    long total = 0;
    for (long count : counts.values()) {
      total += count;
    }
    return total;
  }

  private void appendUnreplicatedSessionNotes() {
    for (SourceView source : status.sources()) {
      if (source.unreplicatedPreexistingSessions() > 0) {
        out.append(
            WordWrapper.wrap(
                "",
                "  ",
                ReplicationRates.kindAndScopeLabel(source)
                    + ": "
                    + source.unreplicatedPreexistingSessions()
                    + " sessions that were on this host before it became leader are not replicated"
                    + " until their clients send another request."));
      }
    }
  }

  /**
   * Appends the result of the last write to each farm, table or map, followed by any write errors.
   */
  private void appendLastWrites() {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftColumn("LAST WRITE", 20),
            TextGrid.leftColumn(HEADING, 18),
            TextGrid.rightColumn("WRITTEN", 7),
            TextGrid.rightColumn("PRESENT", 7),
            TextGrid.rightColumn("REMOVED", 7),
            TextGrid.rightColumn("REFUSED", 7),
            TextGrid.rightColumn("MISMATCH", 8));
    int rows = 0;
    for (Sink sink : status.sinks()) {
      for (ScopeReport report : sink.lastReport()) {
        if (rows++ < maxRows) {
          grid.addRow(
              TimeText.formatTimestamp(sink.lastWrite()),
              ReplicationRates.kindAndScopeLabel(report),
              MembersText.numberOrDash(report.appliedRecordCount()),
              MembersText.numberOrDash(report.unchangedRecordCount()),
              MembersText.numberOrDash(report.removedRecordCount()),
              MembersText.numberOrDash(report.refusedRecordCount()),
              MembersText.numberOrDash(report.failedVerificationCount()));
        }
      }
    }
    if (rows > maxRows) {
      grid.addLine("and " + (rows - maxRows) + " more; see ssyncdctl status --all");
    }
    if (rows > 0) {
      out.append('\n').append(grid);
    }
    for (Sink sink : status.sinks()) {
      if (sink.hasLastError()) {
        out.append(
            WordWrapper.wrap(
                "",
                "  ",
                "Writing "
                    + label(sink)
                    + " has failed since "
                    + TimeText.formatTimestamp(sink.stateSince())
                    + ": "
                    + sink.lastError()));
      }
    }
  }
}
