package io.ssyncd.daemon.data;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.hooks.HookRunner;
import io.ssyncd.daemon.metrics.DatasetMetricsCollector;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetApplicationLifecycle;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.Datasets;
import io.ssyncd.data.cluster.DatasetClusterService;
import io.ssyncd.data.disk.DatasetDriverFactory;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Provides the daemon's control commands, metrics, status and warnings for datasets. */
public final class DatasetControlAndMonitoring implements OptionalServiceControl {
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

  /**
   * Creates the service. Call this method before the member starts.
   *
   * @param hooks runs the operator's programs that start and stop the applications using the
   *     datasets
   */
  public static OptionalServiceControl create(
      Settings settings,
      DataPort port,
      HookRunner hooks,
      Consumer<ClusterService> registerService) {
    DatasetReplicationConfig config = settings.data().orElseThrow();
    DatasetClusterService data =
        new DatasetClusterService(
            config,
            settings.node().log(),
            port,
            DatasetDriverFactory::create,
            new HookBasedApplicationLifecycle(hooks));
    registerService.accept(data);
    return new DatasetControlAndMonitoring(data, !config.sets().isEmpty());
  }

  /** Creates the service for a member without a {@code data} section. */
  public static DatasetClusterService createServiceWithoutDatasets(
      Settings settings, ClusterLink link, HookRunner hooks) {
    return DatasetClusterService.withoutDatasets(
        settings.node().log(),
        link,
        DatasetDriverFactory::create,
        new HookBasedApplicationLifecycle(hooks));
  }

  /**
   * Returns one message, naming the configuration key, for each dataset that this host cannot
   * store. The list is empty on a witness, which stores no datasets.
   */
  public static List<String> findHostProblems(Settings settings) {
    List<String> all = new ArrayList<>();
    if (!settings.node().log().self().witness()) {
      for (Dataset set : settings.data().orElseThrow().sets()) {
        DatasetDriverFactory.findUnmetHostRequirement(set)
            .ifPresent(
                why ->
                    all.add(
                        "ssyncd.data.sets."
                            + set.name()
                            + " cannot be used on this member: "
                            + why));
      }
    }
    return all;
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

  private record HookBasedApplicationLifecycle(HookRunner hooks)
      implements DatasetApplicationLifecycle {
    @Override
    public boolean haveApplicationsStopped() {
      return hooks.isIdleAndNotLeader();
    }

    @Override
    public void onDatasetBecameWritable(String set) {
      hooks.onDatasetBecameWritable(set);
    }
  }
}
