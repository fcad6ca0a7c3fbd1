package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Exports file set metrics to Prometheus. */
public final class FileSetMetricsCollector implements MultiCollector {
  private static final String REFUSED = "refused_";

  private final FileSets sets;

  public FileSetMetricsCollector(FileSets sets) {
    this.sets = sets;
  }

  @Override
  public MetricSnapshots collect() {
    List<FileSetStatus> now = sets.status();
    Map<String, Long> counts = sets.counters();
    return new MetricsBuilder()
        .gauge(
            "ssyncd_files_version",
            "Version number of the file set's current published version; 0 if none has been"
                + " published.",
            now.stream().map(set -> new Point(versionNumberOrZero(set.current()), labelsOf(set))))
        .gauge(
            "ssyncd_files_equal",
            "1 if the member is reachable and its files match the file set's current published"
                + " version.",
            now.stream()
                .flatMap(
                    set ->
                        set.members().stream()
                            .map(
                                member ->
                                    new Point(
                                        member.reachable() && member.inSync() ? 1 : 0,
                                        Labels.of(
                                            "set", set.set().name(), "member", member.name())))))
        .gauge(
            "ssyncd_files_displaced",
            "Number of unresolved conflict copies on this member. A conflict copy saves local edits"
                + " that another version of the file set overwrote. Publishing or dismissing the"
                + " copy resolves it.",
            MetricsBuilder.pointsBy("set", sets.conflictCopyCounts()))
        .gauge(
            "ssyncd_files_withheld",
            "Files and directories in the file set that this member cannot publish to the other"
                + " members. A whole directory counts as one.",
            sets.unpublishablePaths().entrySet().stream()
                .map(set -> new Point(set.getValue().size(), Labels.of("set", set.getKey()))))
        .counter(
            "ssyncd_files_refused",
            "File set versions that this member rejected, by reason.",
            counts.entrySet().stream()
                .filter(count -> count.getKey().startsWith(REFUSED))
                .map(
                    count ->
                        new Point(
                            count.getValue(),
                            Labels.of("reason", count.getKey().substring(REFUSED.length())))))
        .counter(
            "ssyncd_files_published",
            "Number of file set versions that this member has published successfully.",
            optionalCounterDataPoint(counts, "published", 1))
        .counter(
            "ssyncd_files_publish_seconds",
            "Total time spent publishing file set versions from this member. Each publication is"
                + " timed until all members have reloaded their service.",
            optionalCounterDataPoint(counts, "publish_ms", 1e3))
        .counter(
            "ssyncd_files_aside",
            "Times that local edits were saved as a conflict copy, because another version was"
                + " published first.",
            optionalCounterDataPoint(counts, "aside", 1))
        .counter(
            "ssyncd_files_fetched_bytes",
            "Bytes of file content fetched from other members.",
            optionalCounterDataPoint(counts, "fetched_bytes", 1))
        .counter(
            "ssyncd_files_scans",
            "Scans of file set directories.",
            optionalCounterDataPoint(counts, "scans", 1))
        .counter(
            "ssyncd_files_scan_seconds",
            "Total time spent scanning file set directories.",
            optionalCounterDataPoint(counts, "scan_ms", 1e3))
        .counter(
            "ssyncd_files_overflows",
            "Overflows of the kernel's inotify queue. Each overflow forces a scan of the file set.",
            optionalCounterDataPoint(counts, "overflows", 1))
        .build();
  }

  private static Labels labelsOf(FileSetStatus set) {
    return Labels.of("set", set.set().name());
  }

  private static long versionNumberOrZero(@Nullable FileSetVersion version) {
    return version == null ? 0 : version.number();
  }

  /**
   * Returns the named counter, divided by {@code divisor}, as one Prometheus sample. Returns no
   * sample if the map lacks the counter, because reporting zero would be misleading.
   */
  private static Stream<Point> optionalCounterDataPoint(
      Map<String, Long> counts, String counterName, double divisor) {
    return Stream.ofNullable(counts.get(counterName))
        .map(count -> new Point(count / divisor, Labels.EMPTY));
  }
}
