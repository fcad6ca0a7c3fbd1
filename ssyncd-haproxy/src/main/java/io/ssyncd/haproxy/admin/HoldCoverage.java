package io.ssyncd.haproxy.admin;

import io.ssyncd.haproxy.admin.ProxySection.Effect;
import io.ssyncd.haproxy.admin.ProxySection.Phase;
import io.ssyncd.haproxy.admin.ProxySection.Resource;
import io.ssyncd.haproxy.admin.ProxySection.Rule;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the frontends that serve clients before a new process has its replicated state.
 *
 * <p>The rule is that a hold must precede the first use of replicated state on each path of a
 * request. A path leads through the frontend's rules, a backend's rules and its servers, and on to
 * another frontend if a server is one. A frontend that reaches no replicated state needs no hold.
 */
public final class HoldCoverage {
  private final Predicate<Resource> isReplicated;
  private final Map<String, ProxySection> backends = new LinkedHashMap<>();
  private final Map<String, ProxySection> frontendsBySocket = new HashMap<>();
  private final Set<String> namedBackends = new HashSet<>();
  private final Set<String> serverSockets = new HashSet<>();

  /** The proxies from which no path has a gap, so that further frontends need not visit them. */
  private final Set<ProxySection> safe = new HashSet<>();

  private HoldCoverage(List<ProxySection> proxies, Predicate<Resource> isReplicated) {
    this.isReplicated = isReplicated;
    for (ProxySection proxy : proxies) {
      if (proxy.isBackend()) {
        backends.put(proxy.name, proxy);
      }
      proxy.listeners.forEach(socket -> frontendsBySocket.put(socket, proxy));
      namedBackends.addAll(proxy.targets());
      serverSockets.addAll(proxy.localServers);
    }
  }

  /** Describes the first gap of each frontend that has one, and its remedy, in whole sentences. */
  public static List<String> findGaps(List<ProxySection> all, Predicate<Resource> isReplicated) {
    List<ProxySection> proxies = all.stream().filter(ProxySection::isEnabled).toList();
    HoldCoverage coverage = new HoldCoverage(proxies, isReplicated);
    return proxies.stream()
        .filter(proxy -> !coverage.serverSockets.containsAll(proxy.listeners))
        .flatMap(frontend -> coverage.new Search(frontend).run().stream())
        .toList();
  }

  /** Follows the requests of one frontend until they are held. */
  private final class Search {
    private final ProxySection frontend;
    private final Deque<ProxySection> pending = new ArrayDeque<>();
    private final Set<ProxySection> reached = new HashSet<>();

    /** Why a hold on the path has no effect, and the remedy. */
    private @Nullable String defect;

    Search(ProxySection frontend) {
      this.frontend = frontend;
      reach(frontend);
    }

    private void reach(ProxySection proxy) {
      if (!safe.contains(proxy) && reached.add(proxy)) {
        pending.add(proxy);
      }
    }

    Optional<String> run() {
      Optional<String> gap = Optional.empty();
      while (gap.isEmpty() && !pending.isEmpty()) {
        gap = visit(pending.remove());
      }
      if (gap.isEmpty()) {
        safe.addAll(reached);
      }
      return gap;
    }

    private Optional<String> visit(ProxySection proxy) {
      Rule skip = null;
      Phase heldPhase = null;
      for (Rule rule : proxy.rules()) {
        if (rule.phase() == Phase.HTTP && !proxy.http) {
          if (rule.effect() == Effect.HOLDS) {
            defect =
                "The hold of %s is ignored in mode tcp. Use the lines for TCP frontends."
                    .formatted(proxy);
          }
        } else if (rule.effect() == Effect.HOLDS) {
          if (rule.phase() == Phase.CONTENT && !proxy.hasInspectDelay) {
            defect =
                "The hold of %s cannot wait. Add \"tcp-request inspect-delay\".".formatted(proxy);
          } else if (skip != null && skip.phase() == rule.phase()) {
            defect =
                "In %s, \"%s\" lets clients skip the hold. %s"
                    .formatted(proxy, skip.keyword(), advise(skip.phase(), skip.owner()));
            heldPhase = rule.phase();
          } else {
            return Optional.empty();
          }
        } else if (rule.phase() != heldPhase) {
          for (Resource use : rule.uses()) {
            Resource resource = use.name().isEmpty() ? new Resource(use.type(), proxy.name) : use;
            if (isReplicated.test(resource)) {
              return Optional.of(describe(proxy, rule, resource));
            }
          }
          if (rule.effect() == Effect.SKIPS) {
            skip = rule;
          } else if (rule.effect() == Effect.ENDS
              && (skip == null || skip.phase() != rule.phase())) {
            return Optional.empty();
          }
        }
      }
      Resource servers = new Resource(Resource.Type.SERVERS, proxy.name);
      if (proxy.isBackend() && isReplicated.test(servers)) {
        return Optional.of(describeLateUse(servers));
      }
      proxy.targets().stream().flatMap(HoldCoverage.this::resolve).forEach(this::reach);
      proxy.localServers.stream()
          .flatMap(socket -> Stream.ofNullable(frontendsBySocket.get(socket)))
          .forEach(this::reach);
      return Optional.empty();
    }

    private String describe(ProxySection proxy, Rule rule, Resource resource) {
      if (defect != null || rule.phase() == Phase.LATER || proxy.listeners.isEmpty()) {
        return describeLateUse(resource);
      }
      return "In %s, \"%s\"%s uses %s before any hold. %s"
          .formatted(
              proxy,
              rule.keyword(),
              rule.owner() == proxy ? "" : " of " + rule.owner(),
              nameOf(resource),
              advise(rule.phase(), rule.owner()));
    }

    private String describeLateUse(Resource resource) {
      return defect != null
          ? defect
          : "No hold protects %s in %s. %s"
              .formatted(
                  nameOf(resource),
                  frontend,
                  advise(frontend.http ? Phase.HTTP : Phase.CONTENT, frontend));
    }
  }

  /** An expression may select any backend that fits its prefix, and that no rule names. */
  private Stream<ProxySection> resolve(String target) {
    int expression = target.indexOf('%');
    if (expression < 0) {
      return Stream.ofNullable(backends.get(target));
    }
    String prefix = target.substring(0, expression);
    return backends.values().stream()
        .filter(each -> each.name.startsWith(prefix) && each.listeners.isEmpty())
        .filter(each -> !namedBackends.contains(each.name));
  }

  private static String advise(Phase phase, ProxySection section) {
    return switch (phase) {
      case CONNECTION, SESSION -> "Move such rules to \"tcp-request content\", after the hold.";
      case CONTENT -> "Make the hold the first \"tcp-request content\" rule of " + section + ".";
      case HTTP, LATER -> "Make the hold the first \"http-request\" rule of " + section + ".";
    };
  }

  private static String nameOf(Resource resource) {
    return switch (resource.type()) {
      case TABLE -> "stick table " + resource.name();
      case FILE -> "the file " + resource.name();
      case SERVERS -> "the server states of backend " + resource.name();
    };
  }
}
