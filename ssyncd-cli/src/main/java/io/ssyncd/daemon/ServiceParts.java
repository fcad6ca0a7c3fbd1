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
 * All that one node keeps beside its table; closed after it, and before the hooks. Of what has no
 * section in the configuration nothing is made.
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

  /** For the node. */
  List<ClusterService> services() {
    return List.copyOf(services);
  }

  List<ServicePart> all() {
    return List.copyOf(parts);
  }

  /** Also of those that are not configured, which say so. */
  Map<String, Verb> verbs() {
    Map<String, Verb> verbs = new TreeMap<>(NoSets.verbs());
    verbs.putAll(NoData.verbs());
    parts.forEach(part -> verbs.putAll(part.verbs()));
    return verbs;
  }

  /** What the status and its page have beside what the node itself tells, by field. */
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
