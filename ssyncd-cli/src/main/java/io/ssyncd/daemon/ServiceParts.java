package io.ssyncd.daemon;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.daemon.control.ServicePart;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.daemon.data.NoData;
import io.ssyncd.daemon.data.OpenData;
import io.ssyncd.daemon.files.FilesPart;
import io.ssyncd.daemon.files.NoSets;
import io.ssyncd.daemon.hooks.Hooks;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.ClusterService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Holds a member's optional services, such as file sets and datasets. Only configured services are
 * created. Must be closed after the member and before the hooks.
 */
final class ServiceParts implements AutoCloseable {
  private final List<ClusterService> services;
  private final List<ServicePart> parts = new ArrayList<>();

  ServiceParts(Settings settings, Hooks hooks) {
    services = new ArrayList<>(Services.of(settings));
    if (settings.files().isPresent()) {
      parts.add(FilesPart.of(services));
    }
    if (settings.data().isPresent()) {
      parts.add(OpenData.of(settings, hooks, services::add));
    }
  }

  /** Returns the services to pass to the {@link SyncNode} constructor. */
  List<ClusterService> services() {
    return List.copyOf(services);
  }

  List<ServicePart> all() {
    return List.copyOf(parts);
  }

  /**
   * Returns the control handlers by command name. The handlers of an unconfigured service respond
   * that the service is not configured.
   */
  Map<String, Verb> verbs() {
    Map<String, Verb> verbs = new TreeMap<>(NoSets.verbs());
    verbs.putAll(NoData.verbs());
    parts.forEach(part -> verbs.putAll(part.verbs()));
    return verbs;
  }

  /** Returns the extra sections that the services add to the status, keyed by JSON field name. */
  Map<String, Supplier<JsonNode>> overviews() {
    Map<String, Supplier<JsonNode>> overviews = new TreeMap<>();
    parts.forEach(part -> overviews.put(part.field(), part::overview));
    return overviews;
  }

  Duration delay() {
    return parts.stream().map(ServicePart::delay).reduce(Duration.ZERO, Duration::plus);
  }

  @Override
  public void close() {
    parts.forEach(ServicePart::close);
  }
}
