package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the local server IDs for writes, and remembers the servers whose entries were written
 * without one. Thread-safe.
 */
final class ServerIds {
  private volatile ServerLookup lookup = ServerLookup.EMPTY;

  /**
   * The last address of each server that any balancer has, or that entries still name. It lets a
   * renamed server keep its clients. Guarded by this object's monitor.
   */
  private final SortedMap<String, Server> knownServers = new TreeMap<>();

  private record TableAndServer(String table, String key) {}

  /** The servers whose entries were written with the ID 0. */
  private final Set<TableAndServer> writtenWithoutId = ConcurrentHashMap.newKeySet();

  /** The unknown servers for which the other balancers have already been asked. */
  private final Set<TableAndServer> askedFor = ConcurrentHashMap.newKeySet();

  ServerLookup lookup() {
    return lookup;
  }

  /** Returns the ID to write with an entry's server, or 0. */
  int idOf(Scope table, Bytes server) {
    if (server.length() == 0) {
      return 0;
    }
    String key = server.latin1();
    int id = lookup.idOf(table.name(), key);
    if (id == 0) {
      writtenWithoutId.add(new TableAndServer(table.name(), key));
    }
    return id;
  }

  boolean hasMissingIds() {
    return !writtenWithoutId.isEmpty();
  }

  void forgetMissingIds() {
    writtenWithoutId.clear();
  }

  /** Returns whether there is a server for which the other balancers had not been asked yet. */
  boolean markMissingIdsAsRequested() {
    return askedFor.addAll(writtenWithoutId);
  }

  /**
   * @param keys the servers that the replicated entries name, by table
   */
  boolean areMissingIdsKnownNow(Map<String, Set<String>> keys) {
    Predicate<TableAndServer> unused =
        each -> !keys.getOrDefault(each.table(), Set.of()).contains(each.key());
    Predicate<TableAndServer> known = each -> lookup.idOf(each.table(), each.key()) != 0;
    writtenWithoutId.removeIf(unused);
    askedFor.removeIf(unused.or(known));
    return writtenWithoutId.stream().anyMatch(known);
  }

  /** Rebuilds the lookup, and returns the known servers that this balancer lacks. */
  synchronized List<Server> update(
      @Nullable List<Server> servers, OtherBalancers others, Map<String, Set<String>> keys) {
    if (servers == null) {
      lookup = ServerLookup.EMPTY;
      return List.of();
    }
    Set<String> named = keys.values().stream().flatMap(Set::stream).collect(Collectors.toSet());
    Predicate<Server> isNamed =
        server -> named.contains(server.name()) || named.contains(server.address());
    for (Inventory other : others.inventories().values()) {
      other.formerServers().forEach(server -> knownServers.putIfAbsent(server.fullName(), server));
    }
    knownServers.values().removeIf(isNamed.negate());
    Stream.concat(
            others.inventories().values().stream(), Stream.ofNullable(others.leaderInventory()))
        .flatMap(inventory -> Stream.ofNullable(inventory.servers()).flatMap(List::stream))
        .forEach(server -> knownServers.put(server.fullName(), server));
    Map<String, Server> lacking = new TreeMap<>(knownServers);
    for (Server server : servers) {
      knownServers.put(server.fullName(), server);
      lacking.remove(server.fullName());
    }
    lookup = new ServerLookup(servers, lacking.values(), keys);
    return lacking.values().stream().filter(isNamed).toList();
  }
}
