package io.ssyncd.source.pound;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.session.HttpKey;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Maps between pound.cfg positions and labels. A label is a stable ID for a listener, service or
 * backend. Replicated sessions use labels, so that they keep their service and backend when
 * pound.cfg is reordered.
 *
 * <p>A listener's label is {@link HttpKey#FIRST_LABEL} plus its port. The label of a service or
 * backend is the first four bytes of the SHA-256 of a string that identifies it.
 *
 * <p>Each service has several identifying strings, such as its name and its request rules; see
 * {@link PoundServiceIdentity}. Only strings that no other service on the same port shares are
 * used. The first such string determines the service's label, but a lookup finds the service by the
 * hash of any of them.
 */
final class PoundStableIdMapper {
  private final Map<ServiceKey, ServiceWithStableIds> byPosition = new HashMap<>();
  private final Map<ServiceKey, ServiceWithStableIds> byLabel = new HashMap<>();
  private final Set<ServiceKey> ambiguous = new HashSet<>();
  private final Map<Long, Set<Long>> backendsByPort = new HashMap<>();

  /**
   * A listener ID and a service ID, which are either both positions in pound.cfg or both labels
   * (stable IDs).
   */
  private record ServiceKey(long listener, long service) {
    static ServiceKey of(HttpKey key) {
      return new ServiceKey(key.listener(), key.service());
    }
  }

  /**
   * One of the services that match a stable ID. Several services can match the same ID.
   *
   * @param lowPriority true if this service has a name, but matches the ID only by its request
   *     rules. An unnamed service with the same rules takes precedence.
   */
  private record StableIdMatch(ServiceWithStableIds service, boolean lowPriority) {}

  /**
   * A service's positions in pound.cfg, with the labels (stable IDs) of the service and its
   * backends.
   */
  static final class ServiceWithStableIds {
    final int listener;
    final int service;
    final long port;
    final long[] backendLabels;

    /**
     * Maps each backend's label (stable ID) to its position in pound.cfg. Among identical backends,
     * the first enabled one is used.
     */
    final Map<Long, Integer> backendPositions = new HashMap<>();

    long label;

    ServiceWithStableIds(PoundServiceIdentity names, FarmConfig.Service config) {
      this.listener = names.listener();
      this.service = names.service();
      this.port = HttpKey.FIRST_LABEL + names.port();
      this.backendLabels =
          names.backends().stream().mapToLong(PoundStableIdMapper::hashToStableId).toArray();
      for (int b = 0; b < backendLabels.length; b++) {
        Integer before = backendPositions.putIfAbsent(backendLabels[b], b);
        List<FarmConfig.Backend> all = config.backends();
        if (before != null && all.get(before).disabled() && !all.get(b).disabled()) {
          backendPositions.put(backendLabels[b], b);
        }
      }
    }

    HttpKey toKeyWithStableIds(HttpKey positionalKey) {
      return new HttpKey(positionalKey.farm(), port, label, positionalKey.key());
    }

    HttpKey toPositionalKey(HttpKey keyWithStableIds) {
      return new HttpKey(keyWithStableIds.farm(), listener, service, keyWithStableIds.key());
    }
  }

  static PoundStableIdMapper forServicesWithStickySessions(
      FarmConfig config, List<PoundServiceIdentity> services) {
    return new PoundStableIdMapper(
        config,
        services.stream()
            .filter(each -> findServiceInConfig(config, each).keepsSessions())
            .toList());
  }

  private static FarmConfig.Service findServiceInConfig(
      FarmConfig config, PoundServiceIdentity service) {
    return config.listeners().get(service.listener()).services().get(service.service());
  }

  PoundStableIdMapper(FarmConfig config, List<PoundServiceIdentity> services) {
    Map<String, Integer> equal = new HashMap<>();
    Map<ServiceWithStableIds, List<ServiceKey>> texts = new LinkedHashMap<>();
    Map<ServiceKey, List<StableIdMatch>> owners = new HashMap<>();
    for (PoundServiceIdentity names : services) {
      ServiceWithStableIds service =
          new ServiceWithStableIds(names, findServiceInConfig(config, names));
      int number = equal.merge(names.port() + " " + names.toIdentityString(), 1, Integer::sum);
      backendsByPort
          .computeIfAbsent(service.port, p -> new HashSet<>())
          .addAll(service.backendPositions.keySet());
      List<ServiceKey> own = texts.computeIfAbsent(service, s -> new ArrayList<>());
      for (PoundServiceIdentity.StableIdCandidate text : names.stableIdCandidates(number)) {
        ServiceKey label = new ServiceKey(service.port, hashToStableId(text.text()));
        own.add(label);
        owners
            .computeIfAbsent(label, l -> new ArrayList<>())
            .add(new StableIdMatch(service, text.unnamedServiceTakesPrecedence()));
      }
    }
    owners.forEach(this::assignStableIdIfUnambiguous);
    texts.forEach(this::assignFirstUnambiguousStableId);
  }

  /**
   * Assigns a label (stable ID) to the only service that it matches, or marks the label as
   * ambiguous if it matches several services.
   */
  private void assignStableIdIfUnambiguous(
      ServiceKey stableId, List<StableIdMatch> matchingServices) {
    List<StableIdMatch> first =
        matchingServices.stream().filter(owner -> !owner.lowPriority()).toList();
    List<StableIdMatch> count = first.isEmpty() ? matchingServices : first;
    if (count.size() == 1) {
      byLabel.put(stableId, count.get(0).service());
    } else {
      ambiguous.add(stableId);
    }
  }

  private void assignFirstUnambiguousStableId(
      ServiceWithStableIds service, List<ServiceKey> candidateIds) {
    for (ServiceKey text : candidateIds) {
      if (byLabel.get(text) == service) {
        service.label = text.service();
        byPosition.put(new ServiceKey(service.listener, service.service), service);
        return;
      }
    }
  }

  /** Returns the service at the given pound.cfg positions, or null if there is none. */
  @Nullable ServiceWithStableIds findServiceByPosition(long listener, long service) {
    return byPosition.get(new ServiceKey(listener, service));
  }

  /**
   * Returns the service that the key's labels (stable IDs) identify, or null if they match no
   * service or several.
   */
  @Nullable ServiceWithStableIds findServiceByStableId(HttpKey keyWithStableIds) {
    return byLabel.get(ServiceKey.of(keyWithStableIds));
  }

  boolean matchesSeveralServices(HttpKey keyWithStableIds) {
    return ambiguous.contains(ServiceKey.of(keyWithStableIds));
  }

  /**
   * Returns whether any service of the given listener has the given backend. Both arguments are
   * labels (stable IDs), not positions in pound.cfg.
   */
  boolean hasBackend(long listenerStableId, long backendStableId) {
    return backendsByPort.getOrDefault(listenerStableId, Set.of()).contains(backendStableId);
  }

  private static long hashToStableId(String text) {
    byte[] digest = Checksums.sha256().digest(text.getBytes(StandardCharsets.UTF_8));
    return ByteBuffer.wrap(digest).getInt() & HttpKey.MAX_ID;
  }
}
