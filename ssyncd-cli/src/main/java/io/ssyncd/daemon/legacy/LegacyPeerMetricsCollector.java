package io.ssyncd.daemon.legacy;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.pair.BackupFigures;
import io.ssyncd.source.pair.ImportReport;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Exports Prometheus metrics about peers that run the legacy C++ ssyncd: session imports from its
 * master, and updates sent to its backups.
 */
public final class LegacyPeerMetricsCollector implements MultiCollector {
  private final Supplier<Optional<ImportReport>> imports;

  private final Supplier<Optional<BackupFigures>> backups;

  LegacyPeerMetricsCollector(
      Supplier<Optional<ImportReport>> imports, Supplier<Optional<BackupFigures>> backups) {
    this.imports = imports;
    this.backups = backups;
  }

  @Override
  public MetricSnapshots collect() {
    MetricSnapshots.Builder all = MetricSnapshots.builder();
    imports.get().ifPresent(report -> addImportMetrics(report, all));
    backups.get().ifPresent(stats -> addLegacyBackupServerMetrics(stats, all));
    return all.build();
  }

  private static void addImportMetrics(ImportReport report, MetricSnapshots.Builder to) {
    CounterSnapshot.Builder frames =
        CounterSnapshot.builder()
            .name("ssyncd_import_frames")
            .help("Messages received from the legacy master during the latest import, by outcome.");
    report
        .counts()
        .forEach(
            (kind, counts) ->
                importedRecordCountsByOutcome(counts)
                    .forEach(
                        (outcome, count) ->
                            frames.dataPoint(dataPointForImportOutcome(kind, outcome, count))));
    to.metricSnapshot(frames.build());
    to.metricSnapshot(
        gauge(
            "ssyncd_import_connected",
            "1 while an import is connected to the legacy master.",
            report.connected() ? 1 : 0));
  }

  private static void addLegacyBackupServerMetrics(
      BackupFigures stats, MetricSnapshots.Builder to) {
    to.metricSnapshot(
        newCounterBuilder("ssyncd_old_backup_frames", "Messages sent to legacy backups.")
            .dataPoint(CounterDataPointSnapshot.builder().value(stats.frames()).build())
            .build());
    to.metricSnapshot(
        buildCounterLabelledByReason(
            "ssyncd_old_backup_not_sent",
            "Changes not sent to legacy (C++ ssyncd) backups because their protocol cannot"
                + " represent them, by reason.",
            stats.notSent()));
    to.metricSnapshot(
        buildCounterLabelledByReason(
            "ssyncd_old_backup_dropped",
            "Connections from legacy backups that were closed or refused, by reason.",
            stats.dropped()));
    to.metricSnapshot(
        gauge("ssyncd_old_backups", "Number of connected legacy backups.", stats.connected()));
    to.metricSnapshot(
        gauge(
            "ssyncd_old_backup_waiting",
            "Number of changes waiting to be sent to the legacy (C++ ssyncd) backup that is"
                + " furthest behind.",
            stats.waiting()));
    to.metricSnapshot(
        gauge(
            "ssyncd_old_backup_waiting_bound",
            "Capacity of the queue of changes for each legacy backup.",
            stats.bound()));
  }

  private static CounterSnapshot.Builder newCounterBuilder(String name, String help) {
    return CounterSnapshot.builder().name(name).help(help);
  }

  private static GaugeSnapshot gauge(String name, String help, long value) {
    return GaugeSnapshot.builder()
        .name(name)
        .help(help)
        .dataPoint(GaugeDataPointSnapshot.builder().value(value).build())
        .build();
  }

  private static CounterSnapshot buildCounterLabelledByReason(
      String name, String help, Map<String, Long> counts) {
    CounterSnapshot.Builder counter = newCounterBuilder(name, help);
    counts.forEach(
        (reason, count) ->
            counter.dataPoint(
                CounterDataPointSnapshot.builder()
                    .value(count)
                    .labels(Labels.of("reason", reason))
                    .build()));
    return counter.build();
  }

  private static Map<String, Long> importedRecordCountsByOutcome(ImportReport.Counts counts) {
    Map<String, Long> by = new TreeMap<>();
    by.put("added", counts.added());
    by.put("updated", counts.updated());
    by.put("unchanged", counts.unchanged());
    by.put("thinned", counts.thinned());
    by.put("older", counts.older());
    by.put("expired", counts.expired());
    by.put("removed", counts.removed());
    by.put("kept", counts.kept());
    by.put("refused", counts.refused().values().stream().mapToLong(Long::longValue).sum());
    return by;
  }

  private static CounterDataPointSnapshot dataPointForImportOutcome(
      Kind kind, String outcome, long count) {
    return CounterDataPointSnapshot.builder()
        .value(count)
        .labels(Labels.of("kind", kind.word(), "outcome", outcome))
        .build();
  }
}
