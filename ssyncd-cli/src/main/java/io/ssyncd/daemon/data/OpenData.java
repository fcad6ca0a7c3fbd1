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

/** Joins the datasets of a configuration, which has a section {@code data}, with this host. */
public final class OpenData {
  private OpenData() {}

  /**
   * Those of a node that does not run yet.
   *
   * @param hooks start and stop what writes to them
   * @param node takes their state machine
   */
  public static ServicePart of(Settings settings, Hooks hooks, Consumer<ClusterService> node) {
    DataConfig config = settings.data().orElseThrow();
    ClusterData data =
        new ClusterData(config, settings.node().log(), Drivers::open, new HookedWriters(hooks));
    node.accept(data);
    return new DataPart(data, !config.sets().isEmpty());
  }

  /** Why this host cannot keep them, each with its key. A witness keeps none. */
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
