package io.ssyncd.ctl.view;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DataDropResponse;
import io.ssyncd.cli.response.DataSnapshotResponse;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.cli.response.DataStatusResponse.DatasetReplica;
import io.ssyncd.cli.response.DataStatusResponse.DatasetSnapshotView;
import io.ssyncd.cli.response.DataStatusResponse.DatasetView;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Formats the results of the dataset commands as text for an 80-column terminal. */
public final class DatasetText {
  private DatasetText() {}

  public static String formatStatus(DataStatusResponse status) {
    List<String> sets = new ArrayList<>();
    status.sets().forEach(set -> sets.add(formatDataset(set)));
    return sets.isEmpty() ? "No datasets are configured.\n" : String.join("\n", sets);
  }

  private static String formatDataset(DatasetView dataset) {
    StringBuilder out = new StringBuilder();
    if (dataset.live().isPresent()) {
      out.append(
          WordWrapper.paragraph(
              formatHeadline(dataset) + formatNewestSnapshot(dataset.generations())));
      if (!dataset.origin().isEmpty()) {
        out.append(WordWrapper.wrap("  ", "  ", dataset.origin()));
      }
      if (!dataset.copies().isEmpty()) {
        out.append('\n').append(replicaTable(dataset));
      }
    } else {
      out.append(
          WordWrapper.paragraph(
              formatHeadline(dataset)
                  + ". Move leadership to the host with the data. On that host, run:"));
      out.append(WordWrapper.wrap("  ", "  ", "ssyncdctl data start " + dataset.name()));
    }
    for (String name : dataset.failing()) {
      out.append(
          WordWrapper.wrap(
              "! ",
              "  ",
              "A dataset operation is failing on "
                  + name
                  + ". Run ssyncdctl status on that member for the reason."));
    }
    for (String name : dataset.aside()) {
      out.append(WordWrapper.wrap("! Preserved copy on this host: ", "  ", name));
    }
    return out.toString();
  }

  private static String formatHeadline(DatasetView dataset) {
    String name = dataset.name();
    if (dataset.live().isEmpty()) {
      return name + ": NOT STARTED";
    }
    return name
        + (dataset.serving() ? ": live on " : ": NOT LIVE, was last live on ")
        + dataset.live().get();
  }

  private static String formatNewestSnapshot(List<DatasetSnapshotView> snapshots) {
    if (snapshots.isEmpty()) {
      return "";
    }
    DatasetSnapshotView last = snapshots.get(snapshots.size() - 1);
    return ", newest snapshot " + last.name() + " taken at " + TimeText.formatTimestamp(last.at());
  }

  private static TextGrid replicaTable(DatasetView dataset) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 18),
            TextGrid.leftAlignedColumn("UP", 3),
            TextGrid.leftAlignedColumn("REPLICA", 8),
            TextGrid.leftAlignedColumn("GENERATION", 20),
            TextGrid.rightAlignedColumn("AGE", 11),
            TextGrid.rightAlignedColumn("BYTES BEHIND", 13));
    for (DatasetReplica copy : dataset.copies()) {
      grid.addRow(
          copy.member(),
          copy.reachable() ? "yes" : "NO",
          copy.state(),
          copy.holds().orElse("-"),
          formatSnapshotAge(copy).orElse("-"),
          copy.bytesBehind());
    }
    return grid;
  }

  private static Optional<String> formatSnapshotAge(DatasetReplica replica) {
    return replica.ageSeconds().map(Duration::ofSeconds).map(TimeText::formatDuration);
  }

  /** Returns a one-sentence summary of a dataset for {@code ssyncdctl status}. */
  static String formatSummary(DatasetView dataset) {
    StringBuilder out = new StringBuilder(formatHeadline(dataset));
    if (dataset.live().isPresent()) {
      for (DatasetReplica copy : dataset.copies()) {
        String state = copy.state();
        out.append("; ")
            .append(copy.member())
            .append(
                state.equals("none")
                    ? " has no replica"
                    : state.equals("same") ? " up to date" : " " + state)
            .append(formatSnapshotAge(copy).map(age -> ", " + age + " old").orElse(""))
            .append(copy.reachable() ? "" : ", unreachable");
      }
    }
    return out.toString();
  }

  /**
   * Formats the result of {@code ssyncdctl data start}, {@code data snapshot} or {@code data pull}
   * as "DATASET: DESCRIPTION SNAPSHOT".
   *
   * @param actionDescription the DESCRIPTION part, such as "the newest snapshot of the dataset is"
   */
  public static String formatSnapshotResult(DataSnapshotResponse result, String actionDescription) {
    return WordWrapper.paragraph(
        result.set() + ": " + actionDescription + " " + result.generation());
  }

  public static String formatDropResult(DataDropResponse result) {
    String actionLabel = result.dryRun() ? "would destroy " : "destroyed ";
    StringBuilder out = new StringBuilder();
    result
        .dropped()
        .forEach(name -> out.append(actionLabel).append(TerminalEscaper.escape(name)).append('\n'));
    return out.toString();
  }
}
