package io.ssyncd.daemon;

import io.ssyncd.daemon.files.OpenSets;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.ClusterService;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/** The state machines beside the table that need only the settings: a new one is a line here. */
public final class Services {
  private static final List<Function<Settings, Optional<ClusterService>>> ALL =
      new CopyOnWriteArrayList<>(
          List.of(settings -> settings.files().map(sets -> OpenSets.of(settings, sets))));

  private Services() {}

  /**
   * Adds one of a program that has the daemon in it; before that starts.
   *
   * @param service makes it, unless the settings do without
   */
  public static void add(Function<Settings, Optional<ClusterService>> service) {
    ALL.add(service);
  }

  static List<ClusterService> of(Settings settings) {
    return ALL.stream().flatMap(each -> each.apply(settings).stream()).toList();
  }
}
