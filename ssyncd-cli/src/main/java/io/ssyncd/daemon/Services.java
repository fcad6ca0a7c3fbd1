package io.ssyncd.daemon;

import io.ssyncd.daemon.files.FileSetControlAndMonitoring;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.ClusterService;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/**
 * Lists the factories of the optional replicated services, such as file sets. Each factory needs
 * only the daemon's settings to create its service.
 */
public final class Services {
  private static final List<Function<Settings, Optional<ClusterService>>> ALL =
      new CopyOnWriteArrayList<>(
          List.of(
              settings ->
                  settings
                      .files()
                      .map(sets -> FileSetControlAndMonitoring.createService(settings, sets))));

  private Services() {}

  /**
   * Registers the factory of an additional replicated service. A program that embeds the daemon
   * must call this method before the daemon starts.
   *
   * @param service the factory; it returns empty if the settings do not enable the service
   */
  public static void add(Function<Settings, Optional<ClusterService>> service) {
    ALL.add(service);
  }

  static List<ClusterService> createEnabledServices(Settings settings) {
    return ALL.stream().flatMap(each -> each.apply(settings).stream()).toList();
  }
}
