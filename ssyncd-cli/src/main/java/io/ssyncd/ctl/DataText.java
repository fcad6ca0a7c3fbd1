package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.response.DataActionResponse;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.cli.response.DataStatusResponse.Dataset;
import io.ssyncd.cli.response.DataStatusResponse.DatasetReplica;
import io.ssyncd.cli.response.DataStatusResponse.Generation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Formats the results of the dataset commands as text for an 80-column terminal. */
final class DataText {
  private DataText() {}

  /** Formats the output of {@code ssyncdctl data status}. */
  static String status(DataStatusResponse status) {
    List<String> sets = new ArrayList<>();
    status.sets().forEach(set -> sets.add(set(set)));
    return sets.isEmpty() ? "No datasets are configured.\n" : String.join("\n", sets);
  }

  private static String set(Dataset set) {
    StringBuilder out = new StringBuilder();
    if (set.isStarted()) {
      out.append(Prose.of("", "  ", where(set) + newest(set.generations())));
      if (!set.origin().isEmpty()) {
        out.append(Prose.of("  ", "  ", set.origin()));
      }
      if (!set.copies().isEmpty()) {
        out.append('\n').append(copies(set));
      }
    } else {
      out.append(
          Prose.of(
              "",
              "  ",
              where(set) + ". Move leadership to the host with the data. On that host, run:"));
      out.append(Prose.of("  ", "  ", "ssyncdctl data start " + set.name()));
    }
    for (String name : set.failing()) {
      out.append(
          Prose.of(
              "! ",
              "  ",
              "A dataset operation is failing on "
                  + name
                  + ". Run ssyncdctl status on that member for the reason."));
    }
    for (String name : set.preservedCopies()) {
      out.append(Prose.of("! Preserved copy on this host: ", "  ", name));
    }
    return out.toString();
  }

  private static String where(Dataset set) {
    String name = set.name();
    if (!set.isStarted()) {
      return name + ": NOT STARTED";
    }
    return name + (set.serving() ? ": live on " : ": NOT LIVE, was last live on ") + set.live();
  }

  private static String newest(List<Generation> generations) {
    if (generations.isEmpty()) {
      return "";
    }
    Generation last = generations.get(generations.size() - 1);
    return ", newest snapshot " + last.name() + " taken at " + Ages.second(last.at());
  }

  private static Grid copies(Dataset set) {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 18),
            Grid.left("UP", 3),
            Grid.left("REPLICA", 8),
            Grid.left("GENERATION", 20),
            Grid.right("AGE", 11),
            Grid.right("BYTES BEHIND", 13));
    for (DatasetReplica copy : set.copies()) {
      grid.row(
          copy.member(),
          copy.reachable() ? "yes" : "NO",
          copy.state(),
          copy.generation(),
          age(copy).orElse("-"),
          copy.bytesBehind());
    }
    return grid;
  }

  private static Optional<String> age(DatasetReplica copy) {
    return copy.hasAgeSeconds()
        ? Optional.of(Ages.of(Duration.ofSeconds(copy.ageSeconds())))
        : Optional.empty();
  }

  /** Returns a one-sentence summary of a dataset for {@code ssyncdctl status}. */
  static String brief(Dataset set) {
    StringBuilder out = new StringBuilder(where(set));
    if (set.isStarted()) {
      for (DatasetReplica copy : set.copies()) {
        String state = copy.state();
        out.append("; ")
            .append(copy.member())
            .append(
                state.equals("none")
                    ? " has no replica"
                    : state.equals("same") ? " up to date" : " " + state)
            .append(age(copy).map(age -> ", " + age + " old").orElse(""))
            .append(copy.reachable() ? "" : ", unreachable");
      }
    }
    return out.toString();
  }

  /** Formats the result of {@code data start}, {@code data snapshot} or {@code data pull}. */
  static String reached(DataActionResponse end, String words) {
    return Prose.of("", "  ", end.set() + ": " + words + " " + end.generation());
  }

  /** Formats the output of {@code ssyncdctl data drop}. */
  static String dropped(DataActionResponse end) {
    String did = end.dryRun() ? "would destroy " : "destroyed ";
    StringBuilder out = new StringBuilder();
    end.dropped().forEach(place -> out.append(did).append(Foreign.shown(place)).append('\n'));
    return out.toString();
  }
}
