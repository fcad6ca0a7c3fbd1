package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.session.Feed;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * What the cluster holds of each farm and table, and how it gets there and back, in 80 columns. If
 * there are too many, those in trouble are shown first and then the largest.
 */
final class FeedsText {
  static final String HEADING = "FARM, TABLE OR MAP";

  private final StringBuilder out = new StringBuilder();
  private final JsonNode status;
  private final Instant now;
  private final int mostRows;

  private FeedsText(JsonNode status, Instant now, int mostRows) {
    this.status = status;
    this.now = now;
    this.mostRows = mostRows;
  }

  static String of(JsonNode status, Instant now, int mostRows, boolean verbose) {
    FeedsText text = new FeedsText(status, now, mostRows);
    text.feeds(verbose);
    if (verbose) {
      text.writes();
    }
    return text.out.toString();
  }

  /** A farm or table: how it is collected and written is shown where this node knows it. */
  private record Row(String name, long records, JsonNode source, JsonNode sink) {
    boolean isTrouble() {
      return !source.isMissingNode()
          && source.path("started").asBoolean()
          && (!source.path("connected").asBoolean() || sink.hasNonNull("lastError"));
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
    if (row.source().isMissingNode()) {
      return "";
    }
    if (!row.source().path("started").asBoolean()) {
      return "replication stopped";
    }
    if (!row.source().path("connected").asBoolean()) {
      return "NOT CONNECTED";
    }
    return row.sink().hasNonNull("lastError") ? "WRITE FAILED; see --verbose" : "OK";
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
      boolean fed = !row.source().isMissingNode();
      grid.row(
          row.name(),
          row.records(),
          !fed ? "" : row.source().path("connected").asBoolean() ? "up" : "DOWN",
          !fed ? "" : ingest(row.source()),
          !fed ? "" : row.sink().path("state").asText(),
          fed ? MembersText.number(row.source().path("events")) : "",
          fed ? Ages.ago(row.sink().path("lastWrite"), now) : "");
    }
    return grid;
  }

  /** Returns whether a source covers all tables or maps of its kind. */
  static boolean coversAll(JsonNode source) {
    return source.path("scope").asText().equals(Feed.ALL_TABLES)
        && !source.path("kind").asText().equals(KindWord.HTTP);
  }

  /** Names a farm, table or map, or all of a kind as {@code nft (all maps)}. */
  static String label(JsonNode source) {
    String kind = source.path("kind").asText();
    return coversAll(source) ? kind + " (" + Nouns.of(kind).all() + ")" : Rates.name(source);
  }

  private static String ingest(JsonNode source) {
    if (source.path("ingesting").asBoolean()) {
      return "yes";
    }
    return source.path("started").asBoolean() ? "no" : "stopped";
  }

  private List<Row> rows() {
    Map<String, JsonNode> held = new TreeMap<>();
    JsonNode sessions = status.path("sessions");
    for (Map.Entry<String, JsonNode> kind : sessions.properties()) {
      for (Map.Entry<String, JsonNode> scope : kind.getValue().properties()) {
        held.put(kind.getKey() + " " + scope.getKey(), scope.getValue());
      }
    }
    List<Row> rows = new ArrayList<>();
    JsonNode sources = status.path("sources");
    for (int i = 0; i < sources.size(); i++) {
      JsonNode source = sources.get(i);
      String kind = source.path("kind").asText();
      String name = Rates.name(source);
      JsonNode records = held.remove(name);
      // One feed brings all tables of a kind; a farm may be called so.
      boolean all = coversAll(source);
      rows.add(
          new Row(
              label(source),
              all ? total(sessions.path(kind)) : records == null ? 0 : records.asLong(),
              source,
              status.path("sinks").path(i)));
    }
    held.forEach(
        (name, records) -> rows.add(new Row(name, records.asLong(), missing(), missing())));
    return rows;
  }

  private static JsonNode missing() {
    return com.fasterxml.jackson.databind.node.MissingNode.getInstance();
  }

  private static long total(JsonNode counts) {
    long total = 0;
    for (JsonNode count : counts) {
      total += count.asLong();
    }
    return total;
  }

  private void notAdopted() {
    for (JsonNode source : status.path("sources")) {
      if (source.path("notAdopted").asLong() > 0) {
        out.append(
            Prose.of(
                "",
                "  ",
                Rates.name(source)
                    + ": "
                    + source.path("notAdopted").asLong()
                    + " sessions that were on this host before it became leader are not replicated"
                    + " until their clients send another request."));
      }
    }
  }

  /** The last write into each farm and table; nothing for what was never written. */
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
    for (JsonNode sink : status.path("sinks")) {
      for (JsonNode report : sink.path("lastReport")) {
        if (rows++ < mostRows) {
          grid.row(
              Ages.second(sink.path("lastWrite")),
              Rates.name(report),
              MembersText.number(report.path("applied")),
              MembersText.number(report.path("unchanged")),
              MembersText.number(report.path("removed")),
              MembersText.number(report.path("refused")),
              MembersText.number(report.path("mismatched")));
        }
      }
    }
    if (rows > mostRows) {
      grid.line("and " + (rows - mostRows) + " more; see ssyncdctl status --all");
    }
    if (rows > 0) {
      out.append('\n').append(grid);
    }
    for (JsonNode sink : status.path("sinks")) {
      if (sink.hasNonNull("lastError")) {
        out.append(
            Prose.of(
                "",
                "  ",
                "Writing "
                    + label(sink)
                    + " has failed since "
                    + Ages.second(sink.path("stateSince"))
                    + ": "
                    + sink.path("lastError").asText()));
      }
    }
  }
}
