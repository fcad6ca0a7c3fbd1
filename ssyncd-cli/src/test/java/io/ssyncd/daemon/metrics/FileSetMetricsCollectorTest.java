package io.ssyncd.daemon.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetStatus.MemberCopyStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Hash;
import io.ssyncd.files.UnpublishablePath;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class FileSetMetricsCollectorTest {
  private static final FileSet WEB =
      new FileSet(
          "web",
          Path.of("/srv/web"),
          List.of(),
          List.of(),
          List.of(),
          true,
          List.of(),
          Duration.ofSeconds(1),
          10,
          List.of());

  private static FileSetStatus status() {
    Hash hash = Hash.of(new byte[0]);
    return new FileSetStatus(
        WEB,
        new FileSetVersion(42, 0, hash, "lb1", "", 0, FileSetVersion.RolloutState.PROVEN, null),
        null,
        List.of(
            new MemberCopyStatus("lb1", true, 42, hash, true, 0, ""),
            new MemberCopyStatus("lb2", false, 42, hash, true, 0, ""),
            new MemberCopyStatus("lb3", true, 40, hash, false, 0, "its check refuses it")));
  }

  /** Returns a stub that implements only the methods that the collector calls. */
  private static FileSets sets(Map<String, Long> counters) {
    return (FileSets)
        Proxy.newProxyInstance(
            FileSets.class.getClassLoader(),
            new Class<?>[] {FileSets.class},
            (self, method, arguments) ->
                switch (method.getName()) {
                  case "status" -> List.of(status());
                  case "counters" -> new TreeMap<>(counters);
                  case "conflictCopyCounts" -> new TreeMap<>(Map.of("web", 2));
                  case "unpublishablePaths" ->
                      new TreeMap<>(
                          Map.of(
                              "web",
                              Collections.nCopies(
                                  5,
                                  new UnpublishablePath(
                                      "log", UnpublishablePath.UnpublishableReason.OPEN))));
                  default -> throw new UnsupportedOperationException(method.getName());
                });
  }

  /** Formats each data point of a metric as {@code name{labels} value}. */
  private static Stream<String> points(MetricSnapshot metric) {
    return metric.getDataPoints().stream()
        .map(
            point ->
                metric.getMetadata().getPrometheusName()
                    + point.getLabels()
                    + " "
                    + (point instanceof GaugeDataPointSnapshot gauge
                        ? gauge.getValue()
                        : ((CounterDataPointSnapshot) point).getValue()));
  }

  @Test
  void exportsFileSetMetricsInBaseUnits() {
    Map<String, Long> counters =
        Map.of("refused_check", 3L, "publish_ms", 1500L, "fetched_bytes", 7L);

    assertThat(
            new FileSetMetricsCollector(sets(counters))
                .collect().stream().flatMap(FileSetMetricsCollectorTest::points))
        .contains(
            "ssyncd_files_version{set=\"web\"} 42.0",
            "ssyncd_files_equal{member=\"lb1\",set=\"web\"} 1.0",
            "ssyncd_files_equal{member=\"lb2\",set=\"web\"} 0.0",
            "ssyncd_files_equal{member=\"lb3\",set=\"web\"} 0.0",
            "ssyncd_files_displaced{set=\"web\"} 2.0",
            "ssyncd_files_withheld{set=\"web\"} 5.0",
            "ssyncd_files_refused{reason=\"check\"} 3.0",
            "ssyncd_files_publish_seconds{} 1.5",
            "ssyncd_files_fetched_bytes{} 7.0")
        .as("what is not counted is not told")
        .noneMatch(point -> point.startsWith("ssyncd_files_overflows"));
  }
}
