package io.ssyncd.ctl;

import io.ssyncd.cli.PlaceText;
import io.ssyncd.cli.Verdicts;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.ScopeCount;
import io.ssyncd.cli.response.ScopeView;
import io.ssyncd.cli.response.SourceView;
import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.cli.response.TopResponse.BackendCount;
import io.ssyncd.cli.response.TopResponse.LeaderChange;
import io.ssyncd.cli.response.WarningView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Formats one screen of {@code ssyncdctl top} for 80 columns. The largest farms and backends come
 * first, and rows that do not fit are replaced by a count.
 */
final class TopText {
  private static final int MAX_MEMBERS = 5;
  private static final int MAX_FAILOVERS = 3;
  private static final int LEAST_ROWS = 2;

  private final TopResponse top;
  private final Rates rates;
  private final StringBuilder out = new StringBuilder();

  private TopText(TopResponse top, Rates rates) {
    this.top = top;
    this.rates = rates;
  }

  /**
   * Formats one report.
   *
   * @param lines the maximum number of lines; a limit below 20 may be exceeded
   */
  static String of(TopResponse top, Rates rates, int lines) {
    TopText text = new TopText(top, rates);
    text.head();
    text.members();
    String failovers = text.failovers();
    int left = lines - text.used() - (int) failovers.lines().count() - 2;
    List<Row> feeds = text.feedsByRecords();
    int backends = top.backends().size();
    int half = Math.max(LEAST_ROWS, left / 2 - 2);
    int ofFeeds = Math.min(feeds.size(), Math.max(half, left - backends - 4));
    text.feeds(feeds, ofFeeds);
    text.backends(Math.max(LEAST_ROWS, lines - text.used() - (int) failovers.lines().count() - 4));
    text.out.append(failovers);
    return text.out.toString();
  }

  private int used() {
    return (int) out.chars().filter(c -> c == '\n').count();
  }

  private void line(String text) {
    out.append(Columns.fit(text, Columns.WIDTH)).append('\n');
  }

  private void head() {
    line(
        "ssyncd "
            + Columns.fit(top.node(), 20)
            + "  "
            + Ages.second(top.at())
            + "  "
            + top.state()
            + ", term "
            + top.term());
    line("Leader " + Verdicts.leader(top, Columns::name));
    line("Quorum " + Verdicts.quorum(top));
    line(
        "Per second: "
            + Rates.text(rates.entries())
            + " log entries, "
            + Rates.text(rates.changes())
            + " record changes, "
            + Rates.text(rates.allEvents())
            + " local events");
    List<WarningView> warnings = top.warnings();
    if (!warnings.isEmpty()) {
      List<String> codes = new ArrayList<>();
      warnings.forEach(warning -> codes.add(warning.code()));
      line("Warnings: " + Verdicts.names(codes.stream().distinct().toList()));
    }
  }

  private void members() {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 24),
            Grid.left("ROLE", 9),
            Grid.left("STATE", 9),
            Grid.left("UP", 3),
            Grid.right("APPLIED", 12),
            Grid.right("LAG", 8),
            Grid.right("LAG MS", 8));
    int rows = 0;
    for (MemberView member : top.members()) {
      if (rows++ < MAX_MEMBERS) {
        grid.row(
            member.name(),
            MembersText.role(member),
            member.state(),
            member.reachable() ? "yes" : "NO",
            MembersText.number(member.appliedIndex()),
            MembersText.lag(member, member.lagEntries()),
            MembersText.lag(member, member.lagMs()));
      }
    }
    if (rows > MAX_MEMBERS) {
      grid.line("and " + (rows - MAX_MEMBERS) + " more");
    }
    out.append(grid);
  }

  /** A row of the table of farms, tables and maps. The source may be absent. */
  private record Row(ScopeView scope, long records, SourceView source) {}

  private List<Row> feedsByRecords() {
    Map<String, SourceView> feeds = new HashMap<>();
    top.feeds().forEach(feed -> feeds.put(Rates.name(feed), feed));
    List<Row> all = new ArrayList<>();
    for (ScopeCount scope : top.scopes()) {
      SourceView feed = feeds.remove(Rates.name(scope));
      all.add(new Row(scope, scope.records(), feed == null ? SourceView.absent() : feed));
    }
    for (SourceView feed : feeds.values()) {
      all.add(new Row(feed, FeedsText.coversAll(feed) ? total(feed.kind()) : 0, feed));
    }
    all.sort(
        Comparator.comparing((Row row) -> -row.records())
            .thenComparing(row -> Rates.name(row.scope())));
    return all;
  }

  private long total(String kind) {
    long total = 0;
    for (ScopeCount scope : top.scopes()) {
      total += scope.kind().equals(kind) ? scope.records() : 0;
    }
    return total;
  }

  /**
   * Returns the column heading, which depends on whether the rows hold backend addresses (farms),
   * packet marks (nftables maps) or both.
   */
  private static String targetHeading(List<BackendCount> backends) {
    long marks = backends.stream().filter(backend -> backend.data().startsWith("0x")).count();
    return marks == 0 ? "BACKEND" : marks == backends.size() ? "MARK" : "BACKEND OR MARK";
  }

  private void feeds(List<Row> feeds, int most) {
    Grid grid =
        Grid.of(
            Grid.left(FeedsText.HEADING, 40),
            Grid.right("RECORDS", 10),
            Grid.left("LINK", 6),
            Grid.left("INGEST", 7),
            Grid.right("EVENTS/S", 12));
    for (Row row : feeds.subList(0, Math.min(most, feeds.size()))) {
      SourceView feed = row.source();
      boolean fed = feed.hasConnected();
      grid.row(
          FeedsText.label(row.scope()),
          row.records(),
          !fed ? "" : feed.connected() ? "up" : "DOWN",
          !fed ? "" : feed.ingesting() ? "yes" : feed.started() ? "no" : "stopped",
          fed ? Rates.text(rates.events().getOrDefault(Rates.name(feed), 0.0)) : "");
    }
    out.append(grid);
    more(feeds.size() - most);
  }

  private void backends(int most) {
    List<BackendCount> backends = top.backends();
    if (backends.isEmpty()) {
      return;
    }
    Grid grid =
        Grid.of(
            Grid.left("FARM OR MAP", 23),
            Grid.left("PORT", 5),
            Grid.left("SERVICE", 16),
            Grid.left(targetHeading(backends), 24),
            Grid.right("RECORDS", 8));
    int rows = 0;
    for (BackendCount backend : backends) {
      if (rows++ < most) {
        grid.row(
            backend.scope(),
            backend.hasPort() ? Long.toString(backend.port()) : "-",
            !backend.hasService()
                ? ""
                : PlaceText.isHere(backend) ? PlaceText.service(backend) : "not on this host",
            PlaceText.backend(backend),
            backend.sessions());
      }
    }
    out.append(grid);
    more(rows - most + top.moreBackends());
  }

  private void more(long count) {
    if (count > 0) {
      out.append("and ").append(count).append(" more\n");
    }
  }

  private String failovers() {
    StringBuilder text = new StringBuilder();
    int rows = 0;
    for (LeaderChange change : top.failovers()) {
      if (rows++ < MAX_FAILOVERS) {
        text.append(rows == 1 ? "RECENT LEADER CHANGES\n" : "");
        text.append(Columns.fit(failover(change), Columns.WIDTH)).append('\n');
      }
    }
    return text.toString();
  }

  private static String failover(LeaderChange change) {
    String from = change.hasFrom() ? change.from() + " -> " : "";
    return Ages.second(change.at())
        + "  "
        + Columns.fit(from + change.to(), 24)
        + (change.leaderlessMs() > 0 ? ", no leader for " + change.leaderlessMs() + " ms" : "")
        + (change.hasIngestingMs() ? ", ready after " + change.ingestingMs() + " ms" : "");
  }
}
