package io.ssyncd.ctl.view;

import io.ssyncd.cli.response.FarmOrTable;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.IngestStatusView;
import io.ssyncd.cli.response.StatusResponse.LocalWriteStatus;
import io.ssyncd.cli.response.WriteResponse.WriteReportView;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.Feed;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Formats the section of {@code ssyncdctl status} that lists the Pound farms, xt_recent tables and
 * nftables maps, in 80 columns. Each row shows the record count, and whether this host can read and
 * write the records. Rows with problems come first, followed by those with the most records.
 */
public final class FarmAndTableStatusText {
  public static final String HEADING = "FARM, TABLE OR MAP";

  private FarmAndTableStatusText() {}

  static String format(StatusResponse status, Instant now, int maxRows, boolean verbose) {
    List<StatusRow> rows = buildRows(status);
    rows.sort(
        Comparator.comparing(StatusRow::hasProblem)
            .reversed()
            .thenComparing(Comparator.comparing(StatusRow::recordCount).reversed())
            .thenComparing(StatusRow::name));
    return verbose
        ? formatUnlessEmpty(buildDetailTable(rows, now), maxRows)
            + formatLastWriteResults(status, maxRows)
        : formatUnlessEmpty(buildSummaryTable(rows), maxRows);
  }

  /**
   * One row of the status output, for one Pound farm, xt_recent table or nftables map.
   *
   * @param source the status of reading changes from the local Pound or kernel; empty if this
   *     member reports none
   * @param localWriteStatus the status of writing replicated records to the local Pound or kernel;
   *     its fields are all missing if this member reports none
   */
  private record StatusRow(
      String name,
      long recordCount,
      Optional<IngestStatusView> source,
      LocalWriteStatus localWriteStatus) {
    boolean hasProblem() {
      return source.isPresent()
          && source.get().started()
          && (!source.get().connected() || localWriteStatus.lastError().isPresent());
    }
  }

  private static String formatUnlessEmpty(TextGrid grid, int maxRows) {
    return grid.isEmpty() ? "" : "\n" + grid.format(maxRows, StatusText.SEE_ALL);
  }

  private static TextGrid buildSummaryTable(List<StatusRow> rows) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn(HEADING, 38),
            TextGrid.rightAlignedColumn("RECORDS", 10),
            TextGrid.leftAlignedColumn("ON THIS HOST", 30));
    rows.forEach(
        row -> grid.addRow(row.name(), row.recordCount(), formatLocalReplicationHealth(row)));
    return grid;
  }

  private static String formatLocalReplicationHealth(StatusRow row) {
    if (row.source().isEmpty()) {
      return "";
    }
    if (!row.source().get().started()) {
      return "replication stopped";
    }
    if (!row.source().get().connected()) {
      return "NOT CONNECTED";
    }
    if (row.localWriteStatus().lastError().isPresent()) {
      return "WRITE FAILED; see --verbose";
    }
    return row.localWriteStatus().state().equalsIgnoreCase("PARTIAL") ? "INCOMPLETE" : "OK";
  }

  private static TextGrid buildDetailTable(List<StatusRow> rows, Instant now) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn(HEADING, 26),
            TextGrid.rightAlignedColumn("RECORDS", 8),
            TextGrid.leftAlignedColumn("LINK", 4),
            TextGrid.leftAlignedColumn("INGEST", 7),
            TextGrid.leftAlignedColumn("SINK", 8),
            TextGrid.rightAlignedColumn("EVENTS", 9),
            TextGrid.rightAlignedColumn("LAST WRITE", 10));
    for (StatusRow row : rows) {
      if (row.source().isEmpty()) {
        grid.addRow(row.name(), row.recordCount(), "", "", "", "", "");
        continue;
      }
      IngestStatusView source = row.source().get();
      grid.addRow(
          row.name(),
          row.recordCount(),
          source.connected() ? "up" : "DOWN",
          formatReplicationState(source.ingesting(), source.started()),
          row.localWriteStatus().state(),
          source.events(),
          TimeText.formatAgo(row.localWriteStatus().lastWrite().orElse(""), now));
    }
    return grid;
  }

  /**
   * Returns whether a status entry stands for all xt_recent tables or all nftables maps, rather
   * than for a single farm, table or map.
   */
  static boolean coversAllTablesOrMaps(FarmOrTable statusEntry) {
    return statusEntry.scope().equals(Feed.ALL_TABLES)
        && !statusEntry.kind().equals(RecordKindArgument.HTTP);
  }

  /**
   * Returns the display name of a farm, table or map, or a label such as {@code nft (all maps)} for
   * an entry that stands for all tables or maps.
   */
  static String formatFarmOrTableName(FarmOrTable statusEntry) {
    String kind = statusEntry.kind();
    return coversAllTablesOrMaps(statusEntry)
        ? kind + " (" + RecordKindLabels.forRecordKind(kind).allFarmsOrTablesLabel() + ")"
        : statusEntry.label();
  }

  static String formatReplicationState(boolean ingesting, boolean started) {
    if (ingesting) {
      return "yes";
    }
    return started ? "no" : "stopped";
  }

  private static List<StatusRow> buildRows(StatusResponse status) {
    Map<String, Long> unlistedCounts = new TreeMap<>();
    Map<String, Map<String, Long>> sessions = status.sessions();
    for (Map.Entry<String, Map<String, Long>> kind : sessions.entrySet()) {
      for (Map.Entry<String, Long> scope : kind.getValue().entrySet()) {
        unlistedCounts.put(kind.getKey() + " " + scope.getKey(), scope.getValue());
      }
    }
    List<StatusRow> rows = new ArrayList<>();
    LocalWriteStatus missing = ResponseJson.empty(LocalWriteStatus.class);
    List<IngestStatusView> sources = status.sources();
    for (int i = 0; i < sources.size(); i++) {
      IngestStatusView source = sources.get(i);
      String kind = source.kind();
      String name = source.label();
      Long records = unlistedCounts.remove(name);
      // One ingest status may cover all xt_recent tables or all nftables maps. Its row then shows
      // their total record count.
      boolean all = coversAllTablesOrMaps(source);
      rows.add(
          new StatusRow(
              formatFarmOrTableName(source),
              all
                  ? Lists.sum(sessions.getOrDefault(kind, Map.of()).values(), Long::longValue)
                  : records == null ? 0 : records,
              Optional.of(source),
              i < status.sinks().size() ? status.sinks().get(i) : missing));
    }
    unlistedCounts.forEach(
        (name, records) -> rows.add(new StatusRow(name, records, Optional.empty(), missing)));
    return rows;
  }

  /**
   * Returns the result of the last write to each farm, table or map, followed by any write errors.
   */
  private static String formatLastWriteResults(StatusResponse status, int maxRows) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("LAST WRITE", 20),
            TextGrid.leftAlignedColumn(HEADING, 18),
            TextGrid.rightAlignedColumn("WRITTEN", 7),
            TextGrid.rightAlignedColumn("PRESENT", 7),
            TextGrid.rightAlignedColumn("REMOVED", 7),
            TextGrid.rightAlignedColumn("REFUSED", 7),
            TextGrid.rightAlignedColumn("MISMATCH", 8));
    StringBuilder errors = new StringBuilder();
    for (LocalWriteStatus sink : status.sinks()) {
      for (WriteReportView report : sink.lastReport()) {
        grid.addRow(
            TimeText.formatTimestamp(sink.lastWrite().orElse("")),
            report.label(),
            report.applied(),
            report.unchanged(),
            report.removed(),
            report.refused(),
            report.mismatched());
      }
      if (sink.lastError().isPresent()) {
        errors.append(
            WordWrapper.paragraph(
                "Writing "
                    + formatFarmOrTableName(sink)
                    + " has failed since "
                    + TimeText.formatTimestamp(sink.stateSince())
                    + ": "
                    + sink.lastError().get()));
      }
    }
    return formatUnlessEmpty(grid, maxRows) + errors;
  }
}
