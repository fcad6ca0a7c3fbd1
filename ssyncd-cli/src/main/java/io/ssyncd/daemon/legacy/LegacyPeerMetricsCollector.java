package io.ssyncd.daemon.legacy;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.pair.BackupFigures;
import io.ssyncd.source.pair.ImportReport;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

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
    MetricsBuilder all = new MetricsBuilder();
    imports.get().ifPresent(report -> addImportMetrics(report, all));
    backups.get().ifPresent(stats -> addLegacyBackupServerMetrics(stats, all));
    return all.build();
  }

  private static void addImportMetrics(ImportReport report, MetricsBuilder to) {
    Stream.Builder<Point> frames = Stream.builder();
    for (Map.Entry<Kind, ImportReport.Counts> kind : report.counts().entrySet()) {
      Labels labels = Labels.of("kind", kind.getKey().word());
      importedRecordCountsByOutcome(kind.getValue())
          .forEach(
              (outcome, count) -> frames.add(new Point(count, labels.add("outcome", outcome))));
    }
    to.counter(
        "ssyncd_import_frames",
        "Messages received from the legacy master during the latest import, by outcome.",
        frames.build());
    to.gauge(
        "ssyncd_import_connected",
        "1 while an import is connected to the legacy master.",
        report.connected() ? 1 : 0);
  }

  private static void addLegacyBackupServerMetrics(BackupFigures stats, MetricsBuilder to) {
    to.counter(
        "ssyncd_old_backup_frames",
        "Messages sent to legacy backups.",
        Stream.of(new Point(stats.frames(), Labels.EMPTY)));
    to.counter(
        "ssyncd_old_backup_not_sent",
        "Changes not sent to legacy (C++ ssyncd) backups because their protocol cannot"
            + " represent them, by reason.",
        MetricsBuilder.pointsBy("reason", stats.notSent()));
    to.counter(
        "ssyncd_old_backup_dropped",
        "Connections from legacy backups that were closed or refused, by reason.",
        MetricsBuilder.pointsBy("reason", stats.dropped()));
    to.gauge("ssyncd_old_backups", "Number of connected legacy backups.", stats.connected());
    to.gauge(
        "ssyncd_old_backup_waiting",
        "Number of changes waiting to be sent to the legacy (C++ ssyncd) backup that is"
            + " furthest behind.",
        stats.waiting());
    to.gauge(
        "ssyncd_old_backup_waiting_bound",
        "Capacity of the queue of changes for each legacy backup.",
        stats.bound());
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
}
