package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.hooks.HookRunner;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Exports to Prometheus how often the operator's hook programs have run, by triggering event and
 * result.
 */
public final class HookMetricsCollector implements MultiCollector {
  private final Supplier<? extends Map<HookRunner.HookEventAndResult, Long>> counts;

  public HookMetricsCollector(Supplier<? extends Map<HookRunner.HookEventAndResult, Long>> counts) {
    this.counts = counts;
  }

  @Override
  public MetricSnapshots collect() {
    return new MetricsBuilder()
        .counter(
            "ssyncd_hook_runs",
            "Hook runs by result: ok, failed, timeout, not-started or skipped.",
            counts.get().entrySet().stream()
                .map(
                    run ->
                        new Point(
                            run.getValue(),
                            Labels.of(
                                "hook", run.getKey().event(), "result", run.getKey().result()))))
        .build();
  }
}
