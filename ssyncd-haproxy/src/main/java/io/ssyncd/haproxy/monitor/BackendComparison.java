package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reports the backends that another balancer serves, and that this one does not because of a
 * run-time command. It uses no clock or I/O. Not thread-safe.
 *
 * <p>An operator sends such a command on purpose, to one balancer after another. A difference
 * therefore neither withdraws a balancer nor makes the leader unready. Backends that differ only in
 * haproxy.cfg are not reported, because a balancer may have its own.
 */
final class BackendComparison {
  private final MapGlobs ignored;
  private final GracePeriod.PerKey<String> grace =
      new GracePeriod.PerKey<>(ServerComparison.OUTAGE_DELAY);
  private boolean hasDifferences;

  BackendComparison(MapGlobs ignored) {
    this.ignored = ignored;
  }

  /**
   * @param own null if this HAProxy has no commands for backends
   * @param servers null without a working admin socket
   */
  void compare(
      @Nullable Backends own,
      @Nullable List<Server> servers,
      OtherBalancers others,
      long nowNanos,
      Findings to) {
    SortedMap<String, String> differences = new TreeMap<>();
    Set<String> servedByLeader = new HashSet<>();
    for (Map.Entry<String, Inventory> member : others.inventories().entrySet()) {
      Backends theirs = member.getValue().backends();
      if (servers == null || theirs == null) {
        continue;
      }
      Backends ours = own == null ? derive(servers) : own;
      for (String backend : theirs.published()) {
        boolean withdrawn = ours.withdrawn().contains(backend);
        boolean missing = theirs.added().contains(backend) && !ours.published().contains(backend);
        if ((withdrawn || missing) && !ignored.match(backend)) {
          differences.putIfAbsent(
              backend,
              (withdrawn
                      ? "%s (unpublished or deleted here, but published on %s)"
                      : "%s (missing here, but added with \"add backend\" on %s)")
                  .formatted(backend, member.getKey()));
          if (!others.leading() && member.getKey().equals(others.leader())) {
            servedByLeader.add(backend);
          }
        }
      }
    }
    hasDifferences = !differences.isEmpty();
    grace.retainExpired(differences.keySet(), nowNanos);
    if (!differences.isEmpty()) {
      SortedSet<String> required = new TreeSet<>(differences.keySet());
      required.retainAll(servedByLeader);
      to.add(
          HaproxyWarning.HAPROXY_BACKENDS_DIFFER,
          "This balancer cannot select these backends, so their clients would get errors or the default backend: %s. Send the same backend commands to every balancer."
              .formatted(Findings.list(differences.values())),
          required.isEmpty()
              ? Readiness.READY
              : Readiness.notReady(
                  "HAProxy backends that the leader serves are unpublished or missing: "
                      + Findings.list(required)));
    }
  }

  private static Backends derive(List<Server> servers) {
    return new Backends(
        servers.stream().map(Server::backend).collect(Collectors.toSet()), Set.of(), Set.of());
  }

  /** Returns whether the last comparison found a difference, even one that it has not reported. */
  boolean hasDifferences() {
    return hasDifferences;
  }
}
