package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.Foreign;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Datasets for people, in 80 columns. */
final class DataText {
  private DataText() {}

  /** {@code data status}. */
  static String status(JsonNode status) {
    List<String> sets = new ArrayList<>();
    status.path("sets").forEach(set -> sets.add(set(set)));
    return sets.isEmpty() ? "No datasets are configured.\n" : String.join("\n", sets);
  }

  private static String set(JsonNode set) {
    StringBuilder out = new StringBuilder();
    if (set.hasNonNull("live")) {
      out.append(Prose.of("", "  ", where(set) + newest(set.path("generations"))));
      if (!set.path("origin").asText().isEmpty()) {
        out.append(Prose.of("  ", "  ", set.path("origin").asText()));
      }
      if (!set.path("copies").isEmpty()) {
        out.append('\n').append(copies(set));
      }
    } else {
      out.append(
          Prose.of(
              "",
              "  ",
              where(set) + ". Move leadership to the host with the data. On that host, run:"));
      out.append(Prose.of("  ", "  ", "ssyncdctl data start " + set.path("name").asText()));
    }
    for (JsonNode name : set.path("failing")) {
      out.append(
          Prose.of(
              "! ",
              "  ",
              "A dataset operation is failing on "
                  + name.asText()
                  + ". Run ssyncdctl status on that member for the reason."));
    }
    for (JsonNode name : set.path("aside")) {
      out.append(Prose.of("! Preserved copy on this host: ", "  ", name.asText()));
    }
    return out.toString();
  }

  private static String where(JsonNode set) {
    String name = set.path("name").asText();
    if (!set.hasNonNull("live")) {
      return name + ": NOT STARTED";
    }
    return name
        + (set.path("serving").asBoolean() ? ": live on " : ": NOT LIVE, was last live on ")
        + set.path("live").asText();
  }

  private static String newest(JsonNode generations) {
    JsonNode last = generations.path(generations.size() - 1);
    return generations.isEmpty()
        ? ""
        : ", newest snapshot "
            + last.path("name").asText()
            + " taken at "
            + Ages.second(last.path("at"));
  }

  private static Grid copies(JsonNode set) {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 18),
            Grid.left("UP", 3),
            Grid.left("REPLICA", 8),
            Grid.left("GENERATION", 20),
            Grid.right("AGE", 11),
            Grid.right("BYTES BEHIND", 13));
    for (JsonNode copy : set.path("copies")) {
      grid.row(
          copy.path("member").asText(),
          copy.path("reachable").asBoolean() ? "yes" : "NO",
          copy.path("state").asText(),
          copy.path("holds").asText("-"),
          age(copy).orElse("-"),
          copy.path("bytesBehind").asLong());
    }
    return grid;
  }

  private static Optional<String> age(JsonNode copy) {
    return copy.hasNonNull("ageSeconds")
        ? Optional.of(Ages.of(Duration.ofSeconds(copy.path("ageSeconds").asLong())))
        : Optional.empty();
  }

  /** A set in one sentence, for {@code status}. */
  static String brief(JsonNode set) {
    StringBuilder out = new StringBuilder(where(set));
    if (set.hasNonNull("live")) {
      for (JsonNode copy : set.path("copies")) {
        String state = copy.path("state").asText();
        out.append("; ")
            .append(copy.path("member").asText())
            .append(
                state.equals("none")
                    ? " has no replica"
                    : state.equals("same") ? " up to date" : " " + state)
            .append(age(copy).map(age -> ", " + age + " old").orElse(""))
            .append(copy.path("reachable").asBoolean() ? "" : ", unreachable");
      }
    }
    return out.toString();
  }

  /** {@code data start}, {@code snapshot} and {@code pull}. */
  static String reached(JsonNode end, String words) {
    return Prose.of(
        "", "  ", end.path("set").asText() + ": " + words + " " + end.path("generation").asText());
  }

  /** {@code data drop}. */
  static String dropped(JsonNode end) {
    String did = end.path("dryRun").asBoolean() ? "would destroy " : "destroyed ";
    StringBuilder out = new StringBuilder();
    end.path("dropped")
        .forEach(place -> out.append(did).append(Foreign.shown(place.asText())).append('\n'));
    return out.toString();
  }
}
