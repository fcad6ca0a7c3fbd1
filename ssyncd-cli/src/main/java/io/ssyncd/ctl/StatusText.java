package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.ReadinessVerdicts;
import io.ssyncd.cli.Verdicts;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Map;

/** {@code status} for people, in 80 columns: the answers first, then what they are made of. */
final class StatusText {
  private final StringBuilder out = new StringBuilder();
  private final JsonNode status;
  private final Instant now;
  private final int mostRows;

  private StatusText(JsonNode status, Instant now, int mostRows) {
    this.status = status;
    this.now = now;
    this.mostRows = mostRows;
  }

  /**
   * The text.
   *
   * @param mostRows how many rows a table has at most
   */
  static String of(JsonNode status, Instant now, int mostRows) {
    StatusText text = new StatusText(status, now, mostRows);
    text.answers();
    text.members();
    text.out.append(FeedsText.of(status, now, mostRows));
    text.materialise();
    text.plannedCosts();
    text.out.append(WarningsText.of(status.path("warnings")));
    return text.out.toString();
  }

  private void answers() {
    fact(
        Columns.fit(status.path("node").asText(), 24) + ":",
        status.path("role").asText() + ", " + status.path("state").asText() + since());
    fact("Leader  ", Verdicts.leader(status, Columns::name));
    fact("In sync ", Verdicts.sync(status, Columns::name));
    fact("Quorum  ", Verdicts.quorum(status));
    if (ReadinessVerdicts.isReported(status)) {
      fact("Failover", ReadinessVerdicts.summary(status, Columns::name));
    }
    fact("Trouble ", Verdicts.trouble(status));
    if (!status.path("files").isEmpty()) {
      fact("Files   ", Verdicts.files(status, Columns::name));
    }
    status.path("data").forEach(set -> fact("Data    ", DataText.brief(set)));
    if (!status.path("awaited").isEmpty()) {
      fact("Upgrade ", Verdicts.upgrade(status, Columns::name));
    }
    keepalived(status.path("keepalived"));
  }

  private String since() {
    JsonNode since = status.path("stateSince");
    try {
      Duration age = Duration.between(Instant.parse(since.asText("")), now);
      return " since " + Ages.second(since) + " (" + Ages.of(age) + ")";
    } catch (DateTimeParseException none) {
      return "";
    }
  }

  private void fact(String what, String text) {
    out.append(Prose.of(what + " ", " ".repeat(9), text));
  }

  /** Nothing where neither a track file nor an address was configured. */
  private void keepalived(JsonNode told) {
    String vip = told.path("vip").asText("unwatched");
    if (!vip.equals("unwatched")) {
      StringBuilder said = new StringBuilder();
      for (Map.Entry<String, JsonNode> each : told.path("instances").properties()) {
        said.append(", ").append(each.getKey()).append(' ').append(each.getValue().asText());
      }
      fact("Address ", vip + said);
    }
    if (told.path("track").isNumber()) {
      fact("Track   ", told.path("track").asInt() + ": " + told.path("trackWhy").asText());
    }
  }

  private void members() {
    JsonNode members = status.path("members");
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 16),
            Grid.left("ROLE", 9),
            Grid.left("STATE", 9),
            Grid.left("ADDRESS", 21),
            Grid.left("UP", 3),
            Grid.right("LAG", 8),
            Grid.right("LAG MS", 7));
    int rows = 0;
    for (JsonNode member : members) {
      if (rows++ < mostRows) {
        grid.row(
            member.path("name").asText(),
            MembersText.role(member),
            MembersText.orDash(member.path("state")),
            member.path("address").asText(),
            member.path("reachable").asBoolean() ? "yes" : "NO",
            MembersText.lag(member, "lagEntries"),
            MembersText.lag(member, "lagMs"));
      }
    }
    if (rows > mostRows) {
      grid.line("and " + (rows - mostRows) + " more: ssyncdctl members");
    }
    out.append('\n').append(grid);
  }

  /** Sinks that are kept current while another node leads. */
  private void materialise() {
    for (JsonNode sink : status.path("materialise").path("sinks")) {
      out.append(
          Prose.of(
              "",
              "  ",
              Rates.name(sink)
                  + " is kept current: "
                  + sink.path("lagEntries").asLong()
                  + " entries behind"
                  + (sink.hasNonNull("paused")
                      ? ", paused: " + sink.path("paused").asText()
                      : "")));
    }
  }

  private void plannedCosts() {
    List<String> costs = ReadinessVerdicts.plannedCosts(status);
    costs.stream().limit(mostRows).forEach(cost -> out.append(Prose.of("", "  ", cost)));
    if (costs.size() > mostRows) {
      out.append("and ")
          .append(costs.size() - mostRows)
          .append(" more: ssyncdctl status -o json\n");
    }
  }
}
