package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.ReadinessVerdicts;
import io.ssyncd.cli.Verdicts;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** {@code status} for people, in 80 columns: the answers first, then what they are made of. */
final class StatusText {
  /** The track value with which ssyncd itself puts keepalived into FAULT. */
  private static final int TRACK_FAULT = -254;

  private static final int ADDRESS_WIDTH = 30;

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
   * Renders the daemon's response.
   *
   * @param mostRows the maximum number of rows in a table
   * @param verbose whether to add Raft positions, internal states and write counts
   */
  static String of(Answer answer, Instant now, int mostRows, boolean verbose) {
    JsonNode status = answer.result();
    StatusText text = new StatusText(status, now, mostRows);
    text.out.append(Prose.of("", "  ", Headline.of(answer))).append('\n');
    text.answers();
    if (verbose) {
      text.internals();
    }
    if (!status.path("members").isEmpty()) {
      text.members();
      if (verbose) {
        text.positions();
      }
    }
    text.out.append(FeedsText.of(status, now, mostRows, verbose));
    text.materialise(verbose);
    text.plannedCosts();
    text.out.append(WarningsText.of(status.path("warnings")));
    return text.out.toString();
  }

  private void answers() {
    fact("Member  ", Columns.fit(status.path("node").asText(), 24) + " (this host)");
    fact("Leader  ", Verdicts.leader(status, Columns::name));
    vip(status.path("keepalived"));
    fact("Quorum  ", Verdicts.quorum(status));
    fact("Records ", Verdicts.sync(status, Columns::name));
    if (!status.path("files").isEmpty()) {
      fact("Files   ", Verdicts.files(status, Columns::name));
    }
    status.path("data").forEach(set -> fact("Dataset ", DataText.brief(set)));
    if (!status.path("awaited").isEmpty()) {
      fact("Upgrade ", Verdicts.upgrade(status, Columns::name));
    }
  }

  private void internals() {
    fact("State   ", status.path("role").asText() + ", " + status.path("state").asText() + since());
    fact(
        "Raft    ",
        "term "
            + status.path("term").asLong()
            + ", epoch "
            + status.path("epoch").asLong()
            + ", commit index "
            + status.path("commitIndex").asLong()
            + ", applied index "
            + status.path("appliedIndex").asLong());
    JsonNode keepalived = status.path("keepalived");
    for (Map.Entry<String, JsonNode> each : keepalived.path("instances").properties()) {
      fact("VRRP    ", "instance " + each.getKey() + " is " + each.getValue().asText());
    }
    if (keepalived.path("track").isNumber()) {
      fact(
          "Track   ",
          keepalived.path("track").asInt() + ": " + keepalived.path("trackWhy").asText());
    }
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

  /** Prints nothing if no member is known to watch a VIP. */
  private void vip(JsonNode keepalived) {
    String local = keepalived.path("vip").asText("unwatched");
    List<String> holders = new ArrayList<>();
    for (JsonNode member : status.path("members")) {
      boolean holds =
          isSelf(member)
              ? local.equals("here")
              : member.path("reachable").asBoolean() && member.path("holdsVip").asBoolean();
      if (holds) {
        holders.add(Columns.name(member.path("name").asText()));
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

  /** With {@code gate = strict}, ssyncd keeps every standby in FAULT. That is not a fault. */
  private static String fault(JsonNode keepalived) {
    if (keepalived.path("track").asInt() <= TRACK_FAULT) {
      return "; ssyncd keeps the VIP off this host: " + keepalived.path("trackWhy").asText();
    }
    for (Map.Entry<String, JsonNode> each : keepalived.path("instances").properties()) {
      if (each.getValue().asText().equals("FAULT")) {
        return "; keepalived on this host reports FAULT for " + each.getKey();
      }
    }
    return "";
  }

  private boolean isSelf(JsonNode member) {
    return member.path("name").equals(status.path("node"));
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
    for (JsonNode member : status.path("members")) {
      if (rows++ < mostRows) {
        grid.rowWithLongEnd(
            member.path("name").asText(),
            MembersText.role(member),
            ReadinessVerdicts.word(member),
            lastContact(member),
            member.path("address").asText());
      }
    }
    if (rows > mostRows) {
      grid.line("and " + (rows - mostRows) + " more; see ssyncdctl members");
    }
    out.append('\n').append(grid);
  }

  private String lastContact(JsonNode member) {
    if (isSelf(member)) {
      return "(this host)";
    }
    JsonNode ms = member.path("lastContactMs");
    return ms.isNumber() ? Ages.ago(Duration.ofMillis(ms.asLong())) : "-";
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
    for (JsonNode member : status.path("members")) {
      if (rows++ < mostRows) {
        grid.row(
            member.path("name").asText(),
            MembersText.orDash(member.path("state")),
            MembersText.number(member.path("appliedIndex")),
            MembersText.lag(member, "lagEntries"),
            MembersText.lag(member, "lagMs"));
      }
    }
    out.append('\n').append(grid);
  }

  /** Shows standby sync where it is paused, and its lag if {@code verbose}. */
  private void materialise(boolean verbose) {
    for (JsonNode sink : status.path("materialise").path("sinks")) {
      boolean paused = sink.hasNonNull("paused");
      String lag = sink.path("lagEntries").asLong() + " log entries behind";
      String text =
          "Standby sync of "
              + FeedsText.label(sink)
              + " is "
              + (paused
                  ? "paused" + (verbose ? " and " + lag : "") + ": " + sink.path("paused").asText()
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
