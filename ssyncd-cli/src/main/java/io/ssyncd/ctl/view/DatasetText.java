package io.ssyncd.ctl.view;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.cli.response.DataStatusResponse.DatasetReplica;
import io.ssyncd.cli.response.DataStatusResponse.DatasetSnapshotView;
import io.ssyncd.cli.response.DataStatusResponse.DatasetView;
import io.ssyncd.cli.response.DatasetCommandResponse;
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
    status.datasets().forEach(set -> sets.add(formatDataset(set)));
    return sets.isEmpty() ? "No datasets are configured.\n" : String.join("\n", sets);
  }

  private static String formatDataset(DatasetView dataset) {
    StringBuilder out = new StringBuilder();
    if (dataset.hasReplicationBeenStarted()) {
      out.append(
          WordWrapper.wrap(
              "", "  ", formatHeadline(dataset) + formatNewestSnapshot(dataset.snapshots())));
      if (!dataset.howDatasetBecameWritable().isEmpty()) {
        out.append(WordWrapper.wrap("  ", "  ", dataset.howDatasetBecameWritable()));
      }
      if (!dataset.replicas().isEmpty()) {
        out.append('\n').append(replicaTable(dataset));
      }
    } else {
      out.append(
          WordWrapper.wrap(
              "",
              "  ",
              formatHeadline(dataset)
                  + ". Move leadership to the host with the data. On that host, run:"));
      out.append(WordWrapper.wrap("  ", "  ", "ssyncdctl data start " + dataset.name()));
    }
    for (String name : dataset.membersWithFailingReplication()) {
      out.append(
          WordWrapper.wrap(
              "! ",
              "  ",
              "A dataset operation is failing on "
                  + name
                  + ". Run ssyncdctl status on that member for the reason."));
    }
    for (String name : dataset.preservedCopyNames()) {
      out.append(WordWrapper.wrap("! Preserved copy on this host: ", "  ", name));
    }
    return out.toString();
  }

  private static String formatHeadline(DatasetView dataset) {
    String name = dataset.name();
    if (!dataset.hasReplicationBeenStarted()) {
      return name + ": NOT STARTED";
    }
    return name
        + (dataset.isWritableOnLeader() ? ": live on " : ": NOT LIVE, was last live on ")
        + dataset.lastWritableMemberName();
  }

  private static String formatNewestSnapshot(List<DatasetSnapshotView> snapshots) {
    if (snapshots.isEmpty()) {
      return "";
    }
    DatasetSnapshotView last = snapshots.get(snapshots.size() - 1);
    return ", newest snapshot "
        + last.name()
        + " taken at "
        + TimeText.formatTimestamp(last.takenAt());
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
    for (DatasetReplica copy : dataset.replicas()) {
      grid.addRow(
          copy.memberName(),
          copy.reachable() ? "yes" : "NO",
          copy.replicationState(),
          copy.snapshotName(),
          formatSnapshotAge(copy).orElse("-"),
          copy.bytesBehind());
    }
    return grid;
  }

  private static Optional<String> formatSnapshotAge(DatasetReplica replica) {
    return replica.isSnapshotAgeKnown()
        ? Optional.of(TimeText.formatDuration(Duration.ofSeconds(replica.snapshotAgeSeconds())))
        : Optional.empty();
  }

  /** Returns a one-sentence summary of a dataset for {@code ssyncdctl status}. */
  static String formatSummary(DatasetView dataset) {
    StringBuilder out = new StringBuilder(formatHeadline(dataset));
    if (dataset.hasReplicationBeenStarted()) {
      for (DatasetReplica copy : dataset.replicas()) {
        String state = copy.replicationState();
        out.append("; ")
            .append(copy.memberName())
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
  public static String formatSnapshotResult(
      DatasetCommandResponse result, String actionDescription) {
    return WordWrapper.wrap(
        "", "  ", result.datasetName() + ": " + actionDescription + " " + result.snapshotName());
  }

  public static String formatDropResult(DatasetCommandResponse result) {
    String actionLabel = result.isDryRun() ? "would destroy " : "destroyed ";
    StringBuilder out = new StringBuilder();
    result
        .destroyedDatasetCopyNames()
        .forEach(name -> out.append(actionLabel).append(TerminalEscaper.escape(name)).append('\n'));
    return out.toString();
  }
}
