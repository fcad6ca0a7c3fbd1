package io.ssyncd.ctl;

import io.ssyncd.cli.response.ScopeView;
import io.ssyncd.cli.response.SourceView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.Sink;
import io.ssyncd.cli.response.WriteResponse.ScopeReport;
import io.ssyncd.session.Feed;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Formats the status table of farms, tables and maps in 80 columns: their record counts, and the
 * state of reading and writing them locally. Rows with problems come first, followed by the
 * largest.
 */
final class FeedsText {
  static final String HEADING = "FARM, TABLE OR MAP";

  private final StringBuilder out = new StringBuilder();
  private final StatusResponse status;
  private final Instant now;
  private final int mostRows;

  private FeedsText(StatusResponse status, Instant now, int mostRows) {
    this.status = status;
    this.now = now;
    this.mostRows = mostRows;
  }

  static String of(StatusResponse status, Instant now, int mostRows, Verbosity verbosity) {
    boolean verbose = verbosity == Verbosity.VERBOSE;
    FeedsText text = new FeedsText(status, now, mostRows);
    text.feeds(verbose);
    if (verbose) {
      text.writes();
    }
    return text.out.toString();
  }

  /**
   * One farm, table or map. {@code source} and {@code sink} are missing nodes if this member has no
   * local status for it.
   */
  private record Row(String name, long records, SourceView source, Sink sink) {
    boolean isTrouble() {
      return !source.isAbsent() && source.started() && (!source.connected() || sink.hasLastError());
    }
  }

  private void feeds(boolean verbose) {
    List<Row> rows = rows();
    if (rows.isEmpty()) {
      return;
    }
    rows.sort(
        Comparator.comparing(Row::isTrouble)
            .reversed()
            .thenComparing(Comparator.comparing(Row::records).reversed())
            .thenComparing(Row::name));
    List<Row> shown = rows.subList(0, Math.min(mostRows, rows.size()));
    Grid grid = verbose ? details(shown) : summary(shown);
    if (rows.size() > mostRows) {
      grid.line("and " + (rows.size() - mostRows) + " more; see ssyncdctl status --all");
    }
    out.append('\n').append(grid);
    notAdopted();
  }

  private static Grid summary(List<Row> rows) {
    Grid grid =
        Grid.of(Grid.left(HEADING, 38), Grid.right("RECORDS", 10), Grid.left("ON THIS HOST", 30));
    rows.forEach(row -> grid.row(row.name(), row.records(), localState(row)));
    return grid;
  }

  private static String localState(Row row) {
    if (row.source().isAbsent()) {
      return "";
    }
    if (!row.source().started()) {
      return "replication stopped";
    }
    if (!row.source().connected()) {
      return "NOT CONNECTED";
    }
    return row.sink().hasLastError() ? "WRITE FAILED; see --verbose" : "OK";
  }

  private Grid details(List<Row> rows) {
    Grid grid =
        Grid.of(
            Grid.left(HEADING, 26),
            Grid.right("RECORDS", 8),
            Grid.left("LINK", 4),
            Grid.left("INGEST", 7),
            Grid.left("SINK", 8),
            Grid.right("EVENTS", 9),
            Grid.right("LAST WRITE", 10));
    for (Row row : rows) {
      boolean fed = !row.source().isAbsent();
      grid.row(
          row.name(),
          row.records(),
          !fed ? "" : row.source().connected() ? "up" : "DOWN",
          !fed ? "" : ingest(row.source()),
          !fed ? "" : row.sink().state(),
          fed ? MembersText.number(row.source().events()) : "",
          fed ? Ages.ago(row.sink().lastWrite(), now) : "");
    }
    return grid;
  }

  /** Returns whether a source covers all tables or maps of its kind. */
  static boolean coversAll(ScopeView source) {
    return source.scope().equals(Feed.ALL_TABLES) && !source.kind().equals(KindWord.HTTP);
  }

  /**
   * Returns the display name of a farm, table or map, or a label such as {@code nft (all maps)} for
   * a source that covers a whole record kind.
   */
  static String label(ScopeView source) {
    String kind = source.kind();
    return coversAll(source) ? kind + " (" + Nouns.of(kind).all() + ")" : Rates.name(source);
  }

  private static String ingest(SourceView source) {
    if (source.ingesting()) {
      return "yes";
    }
    return source.started() ? "no" : "stopped";
  }

  private List<Row> rows() {
    Map<String, Long> held = new TreeMap<>();
    Map<String, Map<String, Long>> sessions = status.recordCounts();
    for (Map.Entry<String, Map<String, Long>> kind : sessions.entrySet()) {
      for (Map.Entry<String, Long> scope : kind.getValue().entrySet()) {
        held.put(kind.getKey() + " " + scope.getKey(), scope.getValue());
      }
    }
    List<Row> rows = new ArrayList<>();
    List<SourceView> sources = status.sources();
    for (int i = 0; i < sources.size(); i++) {
      SourceView source = sources.get(i);
      String kind = source.kind();
      String name = Rates.name(source);
      Long records = held.remove(name);
      // One source can cover all tables or maps of its kind. A farm may have the same special name,
      // so the kind is checked too.
      boolean all = coversAll(source);
      rows.add(
          new Row(
              label(source),
              all ? total(sessions.getOrDefault(kind, Map.of())) : records == null ? 0 : records,
              source,
              status.sinkAt(i)));
    }
    held.forEach(
        (name, records) -> rows.add(new Row(name, records, SourceView.absent(), Sink.absent())));
    return rows;
  }

  private static long total(Map<String, Long> counts) {
    long total = 0;
    for (long count : counts.values()) {
      total += count;
    }
    return total;
  }

  private void notAdopted() {
    for (SourceView source : status.sources()) {
      if (source.notAdopted() > 0) {
        out.append(
            Prose.of(
                "",
                "  ",
                Rates.name(source)
                    + ": "
                    + source.notAdopted()
                    + " sessions that were on this host before it became leader are not replicated"
                    + " until their clients send another request."));
      }
    }
  }

  /**
   * Appends the result of the last write to each farm, table or map, followed by any write errors.
   */
  private void writes() {
    Grid grid =
        Grid.of(
            Grid.left("LAST WRITE", 20),
            Grid.left(HEADING, 18),
            Grid.right("WRITTEN", 7),
            Grid.right("PRESENT", 7),
            Grid.right("REMOVED", 7),
            Grid.right("REFUSED", 7),
            Grid.right("MISMATCH", 8));
    int rows = 0;
    for (Sink sink : status.sinks()) {
      for (ScopeReport report : sink.lastReport()) {
        if (rows++ < mostRows) {
          grid.row(
              Ages.second(sink.lastWrite()),
              Rates.name(report),
              MembersText.number(report.applied()),
              MembersText.number(report.unchanged()),
              MembersText.number(report.removed()),
              MembersText.number(report.refused()),
              MembersText.number(report.mismatched()));
        }
      }
    }
    if (rows > mostRows) {
      grid.line("and " + (rows - mostRows) + " more; see ssyncdctl status --all");
    }
    if (rows > 0) {
      out.append('\n').append(grid);
    }
    for (Sink sink : status.sinks()) {
      if (sink.hasLastError()) {
        out.append(
            Prose.of(
                "",
                "  ",
                "Writing "
                    + label(sink)
                    + " has failed since "
                    + Ages.second(sink.stateSince())
                    + ": "
                    + sink.lastError()));
      }
    }
  }
}
