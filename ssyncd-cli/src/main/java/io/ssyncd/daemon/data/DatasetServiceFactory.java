package io.ssyncd.daemon.data;

import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.hooks.HookRunner;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetApplicationLifecycle;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.cluster.DatasetClusterService;
import io.ssyncd.data.disk.DatasetDriverFactory;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.node.ClusterService;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Creates the service that replicates ZFS and btrfs datasets, from the configuration section {@code
 * data}.
 */
public final class DatasetServiceFactory {
  private DatasetServiceFactory() {}

  /**
   * Call this method before the member starts.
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
