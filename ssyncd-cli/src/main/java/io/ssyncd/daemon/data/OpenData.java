package io.ssyncd.daemon.data;

import io.ssyncd.daemon.control.ServicePart;
import io.ssyncd.daemon.hooks.Hooks;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.data.DataConfig;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.Writers;
import io.ssyncd.data.cluster.ClusterData;
import io.ssyncd.data.disk.Drivers;
import io.ssyncd.node.ClusterService;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Creates the dataset service on this host from settings that have a {@code data} section. */
public final class OpenData {
  private OpenData() {}

  /**
   * Creates the dataset service for a node that has not started yet.
   *
   * @param hooks the hooks that start and stop the applications that write to the datasets
   * @param node receives the state machine of the datasets
   */
  public static ServicePart of(Settings settings, Hooks hooks, Consumer<ClusterService> node) {
    DataConfig config = settings.data().orElseThrow();
    ClusterData data =
        new ClusterData(config, settings.node().log(), Drivers::open, new HookedWriters(hooks));
    node.accept(data);
    return new DataPart(data, !config.sets().isEmpty());
  }

  /**
   * Returns one message, naming the configuration key, for each dataset that this host cannot
   * store. The list is empty on a witness, which stores no datasets.
   */
  public static List<String> objections(Settings settings) {
    List<String> all = new ArrayList<>();
    if (!settings.node().log().self().witness()) {
      for (Dataset set : settings.data().orElseThrow().sets()) {
        Drivers.objection(set)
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

  private record HookedWriters(Hooks hooks) implements Writers {
    @Override
    public boolean stopped() {
      return hooks.haveSteppedDown();
    }

    @Override
    public void live(String set) {
      hooks.dataLive(set);
    }
  }
}
