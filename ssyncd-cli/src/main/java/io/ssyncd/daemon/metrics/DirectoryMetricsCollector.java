package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectorySummary;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.directories.DirectoryStatus;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Exports the metrics of the shared directories that this member holds. */
public final class DirectoryMetricsCollector implements MultiCollector {
  private final Supplier<List<DirectoryStatus>> directories;

  public DirectoryMetricsCollector(Supplier<List<DirectoryStatus>> directories) {
    this.directories = directories;
  }

  @Override
  public MetricSnapshots collect() {
    List<DirectoryStatus> now = directories.get();
    return new MetricsBuilder()
        .gauge(
            "ssyncd_directory_state",
            "1 for the current state of the shared directory.",
            now.stream().flatMap(DirectoryMetricsCollector::statePoints))
        .gauge(
            "ssyncd_directory_files",
            "Replicated files and symbolic links.",
            points(now, DirectoryStatus::files))
        .gauge(
            "ssyncd_directory_bytes",
            "The total size of the replicated files.",
            points(now, DirectoryStatus::bytes))
        .gauge(
            "ssyncd_directory_entries",
            "Paths in the index, including deleted ones.",
            points(now, DirectoryStatus::entries))
        .gauge(
            "ssyncd_directory_unpublished",
            "Local changes that are waiting to settle or to be read.",
            points(now, DirectoryStatus::unpublished))
        .gauge(
            "ssyncd_directory_to_fetch",
            "Changes of other members that this member has not yet processed.",
            points(now, DirectoryStatus::toFetch))
        .gauge(
            "ssyncd_directory_lag_seconds",
            "The age of the oldest change that is unpublished, or not installed here.",
            points(now, s -> s.lag().toMillis() / 1e3))
        .gauge(
            "ssyncd_directory_scanning",
            "1 while a full scan is running.",
            points(now, s -> s.scanning() ? 1 : 0))
        .gauge(
            "ssyncd_directory_receive_only",
            "1 if this member never publishes its changes.",
            points(now, s -> s.receiveOnly() ? 1 : 0))
        .gauge(
            "ssyncd_directory_held",
            "Local changes that wait for confirm or restore.",
            points(now, DirectoryStatus::held))
        .gauge(
            "ssyncd_directory_conflicts",
            "Losers of conflicts that this member keeps.",
            points(now, DirectoryStatus::conflicts))
        .gauge(
            "ssyncd_directory_trash_files",
            "Files in this member's trash.",
            points(now, DirectoryStatus::trashFiles))
        .gauge(
            "ssyncd_directory_trash_bytes",
            "The size of this member's trash.",
            points(now, DirectoryStatus::trashBytes))
        .gauge(
            "ssyncd_directory_watches",
            "inotify watches in use.",
            points(now, DirectoryStatus::watches))
        .gauge(
            "ssyncd_directory_unwatched",
            "Directories that are scanned every minute because inotify has no watch left.",
            points(now, DirectoryStatus::unwatched))
        .gauge(
            "ssyncd_directory_failed",
            "Entries that cannot be published or installed.",
            points(now, DirectoryStatus::failed))
        .gauge(
            "ssyncd_directory_open",
            "Files that have been open or changing for a long time.",
            points(now, DirectoryStatus::open))
        .gauge(
            "ssyncd_directory_peer_failing_seconds",
            "How long requests to the member have been failing.",
            peerPoints(now, p -> p.failingFor().toMillis() / 1e3))
        .gauge(
            "ssyncd_directory_peer_to_fetch",
            "Changes of the member that this member has not yet read.",
            peerPoints(now, p -> (double) p.toFetch()))
        .gauge(
            "ssyncd_directory_peer_settings_differ",
            "1 if the member has other settings for the directory.",
            peerPoints(now, p -> p.settingsDiffer() ? 1 : 0))
        .counter(
            "ssyncd_directory_fetched_bytes",
            "Contents received from other members.",
            points(now, DirectoryStatus::fetchedBytes))
        .counter(
            "ssyncd_directory_trash_dropped",
            "Files that the trash dropped early for lack of space.",
            points(now, DirectoryStatus::trashDropped))
        .build();
  }

  private static Stream<Point> statePoints(DirectoryStatus status) {
    return Stream.of(DirectoryStatus.State.values())
        .map(
            state ->
                new Point(
                    state == status.state() ? 1 : 0,
                    Labels.of("set", status.name(), "state", DirectorySummary.stateName(state))));
  }

  private static Stream<Point> points(
      List<DirectoryStatus> all, ToDoubleFunction<DirectoryStatus> value) {
    return all.stream()
        .map(each -> new Point(value.applyAsDouble(each), Labels.of("set", each.name())));
  }

  private static Stream<Point> peerPoints(
      List<DirectoryStatus> all, ToDoubleFunction<DirectoryStatus.Peer> value) {
    Stream.Builder<Point> points = Stream.builder();
    for (DirectoryStatus each : all) {
      for (DirectoryStatus.Peer peer : each.peers()) {
        points.add(
            new Point(
                value.applyAsDouble(peer), Labels.of("set", each.name(), "member", peer.name())));
      }
    }
    return points.build();
  }
}
