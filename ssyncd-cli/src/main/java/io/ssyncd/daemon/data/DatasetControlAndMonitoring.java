package io.ssyncd.daemon.data;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.metrics.DatasetMetricsCollector;
import io.ssyncd.data.Datasets;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Provides the daemon's control commands, metrics, status and warnings for datasets. */
final class DatasetControlAndMonitoring implements OptionalServiceControl {
  /**
   * The extra time that datasets may add to a leadership transfer. The successor gets one minute to
   * update its replica, and one more minute to make the dataset writable.
   */
  private static final Duration HANDOVER_DELAY = Duration.ofMinutes(2);

  private final Datasets sets;
  private final boolean hasDatasets;

  /**
   * Closing this object also closes the service.
   *
   * @param sets the dataset service, which must not be queried before the member has started
   */
  DatasetControlAndMonitoring(Datasets sets, boolean hasDatasets) {
    this.sets = sets;
    this.hasDatasets = hasDatasets;
  }

  @Override
  public Map<String, ControlHandler> controlHandlers() {
    return new DatasetHandlers(sets).handlersByName();
  }

  @Override
  public MultiCollector metricsCollector() {
    return new DatasetMetricsCollector(sets::status);
  }

  @Override
  public ServiceSummaries addSummary(ServiceSummaries others) {
    return others.withData(DataStatusResponse.of(sets.status()).sets());
  }

  @Override
  public Duration extraTimeForLeadershipTransfer() {
    return hasDatasets ? HANDOVER_DELAY : Duration.ZERO;
  }

  @Override
  public List<Warning> warnings() {
    return sets.warnings();
  }

  @Override
  public void close() {
    sets.close();
  }
}
