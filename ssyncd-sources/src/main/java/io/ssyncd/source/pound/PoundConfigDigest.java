package io.ssyncd.source.pound;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.source.pound.FarmConfig.Backend;
import io.ssyncd.source.pound.FarmConfig.Service;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Computes a SHA-256 digest of the session-related settings in a pound.cfg, independent of
 * formatting and order. It covers listener ports, and each service's request rules, session type
 * and backends. Backends of services without sessions are excluded.
 */
final class PoundConfigDigest {
  private final List<String> services = new ArrayList<>();

  /** The services of the listener that is currently being parsed. */
  private final List<String> pendingServices = new ArrayList<>();

  /** Adds a listener. Must be called after its services have been added. */
  void finishListener(int port) {
    services.add("listener " + port);
    pendingServices.forEach(service -> services.add("port " + port + "\n" + service));
    pendingServices.clear();
  }

  /**
   * Adds a service.
   *
   * @param sessionIdDirective the {@code ID} from its Session block, or empty if the session type
   *     has none
   * @param requestMatchingRules the configuration lines that select the service's requests
   */
  void addService(
      Service service, String sessionIdDirective, SortedSet<String> requestMatchingRules) {
    List<String> lines = new ArrayList<>();
    lines.add("service " + service.name());
    lines.addAll(requestMatchingRules);
    if (service.keepsSessions()) {
      lines.add(
          "session " + service.type() + " " + service.ttl().toSeconds() + " " + sessionIdDirective);
      SortedSet<String> backends = new TreeSet<>();
      service.backends().forEach(backend -> backends.add(formatBackendForDigest(backend)));
      lines.addAll(backends);
    }
    pendingServices.add(String.join("\n", lines));
  }

  private static String formatBackendForDigest(Backend backend) {
    return "backend "
        + PoundServiceIdentity.backendIdentity(backend, "")
        + (backend.disabled() ? " disabled" : "");
  }

  /**
   * Marks the most recently added service as global, which means that pound.cfg declares it outside
   * any listener.
   */
  void markLastAddedServiceAsGlobal() {
    services.addAll(pendingServices);
    pendingServices.clear();
  }

  String toHex() {
    services.sort(null);
    byte[] all = String.join("\n\n", services).getBytes(StandardCharsets.UTF_8);
    return HexFormat.of().formatHex(Checksums.sha256().digest(all));
  }
}
