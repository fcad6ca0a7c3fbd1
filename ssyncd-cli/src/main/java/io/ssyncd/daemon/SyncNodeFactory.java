package io.ssyncd.daemon;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.AtomixTuning;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.SyncNode;
import java.util.List;

/** Builds a {@link SyncNode} and its Raft log from the daemon's settings. */
final class SyncNodeFactory {
  private SyncNodeFactory() {}

  /**
   * Creates a member without starting it.
   *
   * @param services additional replicated services, such as file sets
   */
  static SyncNode create(Settings settings, List<ClusterService> services) {
    return new SyncNode(
        settings.node(),
        new AtomixLog(
            settings.node().log(),
            AtomixTuning.defaults().withMinFreeBytes(settings.minFreeBytes())),
        settings.kinds(),
        services);
  }
}
