package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.Metrics.Point;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.SetStatus;
import io.ssyncd.files.SetVersion;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** File sets as metrics. */
public final class SetsCollector implements MultiCollector {
  private static final String REFUSED = "refused_";

  private final FileSets sets;

  /** Of these. */
  public SetsCollector(FileSets sets) {
    this.sets = sets;
  }

  @Override
  public MetricSnapshots collect() {
    List<SetStatus> now = sets.status();
    Map<String, Long> counts = sets.counters();
    return new Metrics()
        .gauge(
            "ssyncd_files_version",
            "The version of the set that is live; 0 for none.",
            now.stream().map(set -> new Point(number(set.current()), of(set))))
        .gauge(
            "ssyncd_files_equal",
            "1 if the member holds what that version says.",
            now.stream()
                .flatMap(
                    set ->
                        set.members().stream()
                            .map(
                                member ->
                                    new Point(
                                        member.reachable() && member.equal() ? 1 : 0,
                                        Labels.of(
                                            "set", set.set().name(), "member", member.name())))))
        .gauge(
            "ssyncd_files_displaced",
            "Preserved copies on this member that are neither in a version nor dismissed.",
            sets.displaced().entrySet().stream()
                .map(set -> new Point(set.getValue(), Labels.of("set", set.getKey()))))
        .gauge(
            "ssyncd_files_withheld",
            "Files and directories on this member that are left out of its versions.",
            sets.withheld().entrySet().stream()
                .map(set -> new Point(set.getValue().size(), Labels.of("set", set.getKey()))))
        .counter(
            "ssyncd_files_refused",
            "Trees that this member did not take, by why.",
            counts.entrySet().stream()
                .filter(count -> count.getKey().startsWith(REFUSED))
                .map(
                    count ->
                        new Point(
                            count.getValue(),
                            Labels.of("reason", count.getKey().substring(REFUSED.length())))))
        .counter(
            "ssyncd_files_published",
            "Versions of this member that went live.",
            one(counts, "published", 1))
        .counter(
            "ssyncd_files_publish_seconds",
            "How long those took together, until all had reloaded.",
            one(counts, "publish_ms", 1e3))
        .counter(
            "ssyncd_files_aside",
            "How often edits of this host were put aside, for another version came first.",
            one(counts, "aside", 1))
        .counter(
            "ssyncd_files_fetched_bytes",
            "Contents that came from other members.",
            one(counts, "fetched_bytes", 1))
        .counter(
            "ssyncd_files_scans",
            "How often directories were looked through.",
            one(counts, "scans", 1))
        .counter("ssyncd_files_scan_seconds", "How long that took.", one(counts, "scan_ms", 1e3))
        .counter(
            "ssyncd_files_overflows",
            "How often the kernel lost changes, so that a scan had to find them.",
            one(counts, "overflows", 1))
        .build();
  }

  private static Labels of(SetStatus set) {
    return Labels.of("set", set.set().name());
  }

  private static long number(@Nullable SetVersion version) {
    return version == null ? 0 : version.number();
  }

  /** Nothing where it is not counted: a zero would be a wrong answer. */
  private static Stream<Point> one(Map<String, Long> counts, String name, double unit) {
    return Stream.ofNullable(counts.get(name)).map(count -> new Point(count / unit, Labels.EMPTY));
  }
}
