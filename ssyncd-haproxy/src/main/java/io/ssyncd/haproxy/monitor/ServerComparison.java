package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Compares this balancer's servers with those of the others, and reports lasting differences. It
 * uses no clock or I/O. Not thread-safe.
 *
 * <p>The leader's servers are the reference, so differing names and addresses never make the leader
 * unready. Only a backend that is down on the leader and up elsewhere can move leadership.
 * Active-active balancers all serve, so each also reports the servers that it cannot use and any
 * other can. That does not affect its readiness.
 *
 * <p>Nothing is reported for a server that is down everywhere, or that an operator has put into
 * maintenance on an active-standby leader. {@link LocalServices} decides about servers on the
 * balancers themselves.
 *
 * <p>Addresses are compared in a table's own backend, in backends whose servers the entries name,
 * and in backends that have the same machines under the same names. Other backends are compared
 * only by health, and not at all if a balancer lacks them.
 */
final class ServerComparison {
  /** Lets a reload or a DNS change reach all balancers before it is reported. */
  static final Duration DIFFERENCE_DELAY = Duration.ofSeconds(3);

  /** Exceeds the time by which two balancers' health checks differ with HAProxy's defaults. */
  static final Duration OUTAGE_DELAY = Duration.ofSeconds(5);

  private static final String HOW_TO_EXEMPT =
      "If clients do not need a backend on every balancer, list it in haproxy.ignore-health.";

  private final MapGlobs perHostAddresses;
  private final MapGlobs ignoreHealth;
  private final LocalServices localServices;
  private final GracePeriod.PerKey<String> helperGrace = new GracePeriod.PerKey<>(OUTAGE_DELAY);
  private final GracePeriod.PerKey<String> differentGrace =
      new GracePeriod.PerKey<>(DIFFERENCE_DELAY);
  private final GracePeriod.PerKey<String> downGrace = new GracePeriod.PerKey<>(OUTAGE_DELAY);
  private boolean hasDifferences;

  /**
   * How a server of another balancer differs here.
   *
   * @param unusable whether it is missing or down, and not merely at another address
   * @param sameAddressExists whether {@code srvkey addr} would help
   */
  private record Difference(String text, boolean unusable, boolean sameAddressExists) {
    Difference comparedWith(String member) {
      return new Difference(text + " but in use on " + member, unusable, sameAddressExists);
    }
  }

  ServerComparison(
      MapGlobs perHostAddresses, MapGlobs ignoreHealth, Set<String> establishedServices) {
    this.localServices = new LocalServices(establishedServices);
    this.perHostAddresses = perHostAddresses;
    this.ignoreHealth = ignoreHealth;
  }

  /**
   * Adds the differences that have lasted long enough to the findings. Call after each change,
   * about once a second while there {@linkplain #hasDifferences are differences}, and otherwise
   * every few seconds.
   *
   * @param ownAddresses the addresses of this host's interfaces
   * @param keysByTable the server keys that each table's replicated entries have
   */
  void compare(
      List<Server> servers,
      Set<InetAddress> ownAddresses,
      ServerLookup lookup,
      OtherBalancers others,
      Map<String, Set<String>> keysByTable,
      long nowNanos,
      Findings to) {
    compareHealth(servers, ownAddresses, others, nowNanos, to);
    SortedMap<String, Difference> differences = new TreeMap<>();
    Inventory leader = others.leaderInventory();
    if (leader != null) {
      differences.putAll(findDifferences(lookup, leader, keysByTable));
    }
    SortedSet<String> fromLeader = new TreeSet<>(differences.keySet());
    boolean activeActive = others.inventories().values().stream().anyMatch(Inventory::activeActive);
    if (activeActive && !servers.isEmpty()) {
      addServersThatOthersUse(servers, lookup, others, keysByTable, differences);
    }
    hasDifferences |= !differences.isEmpty();
    differentGrace.retainExpired(differences.keySet(), nowNanos);
    fromLeader.retainAll(differences.keySet());
    if (!differences.isEmpty()) {
      boolean srvkeyHelps = differences.values().stream().anyMatch(Difference::sameAddressExists);
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_DIFFER,
          "%s: %s.%s"
              .formatted(
                  activeActive
                      ? "This balancer moves clients to other servers"
                      : "After a failover from %s to this host, clients would reach other servers"
                          .formatted(others.leader()),
                  Findings.list(differences.values().stream().map(Difference::text).toList()),
                  srvkeyHelps
                      ? " The same addresses exist here under other names. Add \"srvkey addr\" to"
                          + " the stick-table line on all balancers."
                      : ""),
          fromLeader.isEmpty()
              ? Readiness.READY
              : Readiness.notReady(
                  "HAProxy servers are missing, down or at other addresses than on the leader%s: %s"
                      .formatted(
                          srvkeyHelps ? " (use srvkey addr)" : "", Findings.list(fromLeader))));
    }
  }

  /** Leaves out differing addresses, because the followers report those against the leader's. */
  private void addServersThatOthersUse(
      List<Server> servers,
      ServerLookup ours,
      OtherBalancers others,
      Map<String, Set<String>> keysByTable,
      SortedMap<String, Difference> found) {
    List<List<Server>> compared = new ArrayList<>(List.of(servers));
    for (Map.Entry<String, Inventory> member : others.inventories().entrySet()) {
      List<Server> theirs = member.getValue().servers();
      if (theirs != null && !compared.contains(theirs)) {
        compared.add(theirs);
        findDifferences(ours, member.getValue(), keysByTable).entrySet().stream()
            .filter(each -> each.getValue().unusable())
            .forEach(
                each ->
                    found.putIfAbsent(
                        each.getKey(), each.getValue().comparedWith(member.getKey())));
      }
    }
  }

  /** Returns whether the last comparison found a difference, even one that it has not reported. */
  boolean hasDifferences() {
    return hasDifferences;
  }

  /** Returns the backends whose local service every balancer needs. Thread-safe. */
  Set<String> establishedServices() {
    return localServices.established();
  }

  private void compareHealth(
      List<Server> servers,
      Set<InetAddress> ownAddresses,
      OtherBalancers others,
      long nowNanos,
      Findings to) {
    Set<String> onOwnAddress =
        servers.stream()
            .filter(server -> server.isAtAnyOf(ownAddresses))
            .map(Server::fullName)
            .collect(Collectors.toSet());
    Predicate<Server> isLocal =
        server ->
            server.isOnLoopbackOrSocket()
                || perHostAddresses.match(server.backend())
                || onOwnAddress.contains(server.fullName());
    // An unusable admin socket yields no servers, and must not erase the history.
    if (!servers.isEmpty()) {
      updateLocalServices(servers, isLocal, others, nowNanos);
    }
    Predicate<Server> isHelper =
        server -> localServices.isHelper(server.backend()) && isLocal.test(server);
    SortedMap<String, String> down = findBackendsDownOnlyHere(servers, others, isHelper.negate());
    SortedMap<String, String> helpers = findBackendsDownOnlyHere(servers, others, isHelper);
    helpers.keySet().removeAll(down.keySet());
    hasDifferences = !down.isEmpty() || !helpers.isEmpty();
    downGrace.retainExpired(down.keySet(), nowNanos);
    helperGrace.retainExpired(helpers.keySet(), nowNanos);
    if (!down.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_BACKEND_DOWN,
          "These backends have no usable server on this host, so their clients would get errors: "
              + Findings.list(down.values())
              + ". "
              + HOW_TO_EXEMPT,
          Readiness.unavailable(
              "HAProxy backends are down on that member but up on another: "
                  + Findings.list(down.keySet())));
    }
    if (!helpers.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_LOCAL_SERVICE,
          "These local services run neither here nor on a majority of the balancers: "
              + Findings.list(helpers.values())
              + ". This balancer stays in service. "
              + HOW_TO_EXEMPT,
          Readiness.READY);
    }
  }

  private void updateLocalServices(
      List<Server> servers, Predicate<Server> isLocal, OtherBalancers others, long nowNanos) {
    Set<String> backends = backendsOf(servers.stream().filter(isLocal));
    List<List<Server>> balancers = new ArrayList<>(List.of(servers));
    Set<String> established = new HashSet<>();
    for (Inventory other : others.inventories().values()) {
      balancers.add(Objects.requireNonNullElse(other.servers(), List.of()));
      established.addAll(other.establishedServices());
    }
    others.silent().forEach(member -> balancers.add(List.of()));
    localServices.update(
        backends,
        balancers.stream().map(all -> summarise(all, backends)).toList(),
        established,
        nowNanos);
  }

  private static LocalServices.Health summarise(List<Server> all, Set<String> backends) {
    List<Server> relevant = all.stream().filter(each -> backends.contains(each.backend())).toList();
    List<Server> unconfirmed =
        all.stream().filter(each -> each.health() == Server.Health.UNCONFIRMED).toList();
    return new LocalServices.Health(
        backendsOf(relevant.stream().filter(each -> isProvenUp(each, unconfirmed))),
        findDownBackends(relevant).keySet());
  }

  private static Set<String> backendsOf(Stream<Server> servers) {
    return servers.map(Server::backend).collect(Collectors.toSet());
  }

  private static Map<String, List<Server>> findDownBackends(List<Server> servers) {
    Map<String, List<Server>> down =
        new HashMap<>(servers.stream().collect(Collectors.groupingBy(Server::backend)));
    down.values().removeIf(backend -> !backend.stream().allMatch(Server::staysDown));
    return down;
  }

  /**
   * @param counts selects the other balancers' servers that are compared
   */
  private SortedMap<String, String> findBackendsDownOnlyHere(
      List<Server> servers, OtherBalancers others, Predicate<Server> counts) {
    Map<String, List<Server>> downHere = findDownBackends(servers);
    downHere.keySet().removeIf(ignoreHealth::match);
    // The health check's backend has the name of its table, and receives no clients.
    downHere.remove(HaproxyConfig.HEALTH_CHECK_TABLE);
    SortedMap<String, String> found = new TreeMap<>();
    for (Map.Entry<String, Inventory> member : others.inventories().entrySet()) {
      List<Server> all = Objects.requireNonNullElse(member.getValue().servers(), List.of());
      for (Server theirs : all) {
        List<Server> ours = downHere.get(theirs.backend());
        if (ours != null
            && !found.containsKey(theirs.backend())
            && counts.test(theirs)
            && isProvenUp(theirs, all)
            && !(others.leading() && isDisabled(theirs, ours))) {
          found.put(
              theirs.backend(),
              "%s (%s is up on %s)".formatted(theirs.backend(), theirs.name(), member.getKey()));
        }
      }
    }
    return found;
  }

  /** A server without a check may track one that is failing, which usually has its name or host. */
  private static boolean isProvenUp(Server server, List<Server> all) {
    return server.health() == Server.Health.UP
        || (server.health() == Server.Health.UNCHECKED
            && all.stream()
                .noneMatch(
                    other ->
                        other.health() == Server.Health.UNCONFIRMED
                            && (other.name().equals(server.name())
                                || other.isOnSameHostAs(server))));
  }

  /** A handover must not undo the maintenance that an operator has set on the leader. */
  private static boolean isDisabled(Server theirs, List<Server> ours) {
    return ours.stream()
        .anyMatch(
            server ->
                server.health() == Server.Health.DISABLED
                    && (server.name().equals(theirs.name()) || haveSameAddress(server, theirs)));
  }

  private SortedMap<String, Difference> findDifferences(
      ServerLookup ours, Inventory other, Map<String, Set<String>> keysByTable) {
    SortedMap<String, Difference> found = new TreeMap<>();
    List<Server> theirServers = other.servers();
    if (theirServers == null) {
      return found;
    }
    ServerLookup theirs = new ServerLookup(theirServers, other.formerServers(), keysByTable);
    SortedSet<String> tables = new TreeSet<>(keysByTable.keySet());
    tables.retainAll(other.tableSizes().keySet());
    for (String table : tables) {
      for (String backend : theirs.backendsOf(table)) {
        for (String key : keysByTable.getOrDefault(table, Set.of())) {
          Server there = theirs.route(table, key, backend);
          if (there != null && there.receivesClients()) {
            Difference difference = compare(there, ours.route(table, key, backend), key, ours);
            if (difference != null) {
              found.putIfAbsent(there.fullName(), difference);
            }
          }
        }
      }
    }
    return found;
  }

  private @Nullable Difference compare(
      Server there, @Nullable Server here, String key, ServerLookup ours) {
    String text;
    if (here == null) {
      text = "is missing here";
    } else if (!isSameMachine(there, here)) {
      text =
          there.hasComparableAddress() && here.hasComparableAddress()
              ? "is %s on the leader but %s here".formatted(there.address(), here.address())
              : "is replaced by " + here.name() + " here";
    } else if (here.staysDown() && there.isUp() && !ignoreHealth.match(here.backend())) {
      text = here.health() == Server.Health.DISABLED ? "is in maintenance here" : "is down here";
    } else {
      return null;
    }
    boolean srvkeyHelps =
        key.equals(there.name())
            && ours.hasAddress(there.backend(), there.address())
            && (here == null || !haveSameAddress(here, there));
    return new Difference(
        there.fullName() + " " + text, here == null || isSameMachine(there, here), srvkeyHelps);
  }

  private boolean isSameMachine(Server there, Server here) {
    boolean compareAddresses =
        there.hasComparableAddress()
            && here.hasComparableAddress()
            && !perHostAddresses.match(there.backend());
    return haveSameAddress(there, here) || (!compareAddresses && there.name().equals(here.name()));
  }

  private static boolean haveSameAddress(Server one, Server other) {
    return !one.address().isEmpty() && one.address().equals(other.address());
  }
}
