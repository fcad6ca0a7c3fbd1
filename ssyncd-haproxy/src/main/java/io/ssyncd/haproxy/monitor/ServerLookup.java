package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.Server;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the server to which one balancer would send a replicated entry. HAProxy looks the entry's
 * server key (a name, or an address with {@code srvkey addr}) up in the request's backend, and
 * falls back to the entry's server ID. Thread-safe.
 *
 * <p>HAProxy does not show which backends use a table. A key that the table's own backend lacks is
 * attributed to the backend that has most of the table's keys.
 *
 * <p>ssyncd writes the ID under which the local HAProxy knows the same server. If this balancer
 * lacks the server, or has no admin socket, the ID is 0, and the client is balanced again. Entries
 * that HAProxy already holds then keep their ID, as with plain peers.
 *
 * <p>If several other backends have the same server names under different IDs, the ID 0 is written
 * for those servers.
 */
final class ServerLookup {
  static final ServerLookup EMPTY = new ServerLookup(List.of(), List.of(), Map.of());

  private static final class Backend {
    final Map<String, Server> byName = new HashMap<>();
    final Map<String, Server> byAddress = new HashMap<>();
    final Map<Integer, Server> byId = new HashMap<>();

    /** The local servers by the names that their addresses have elsewhere, or had before. */
    final Map<String, Server> byOtherName = new HashMap<>();

    /** The names and addresses of the servers that this backend has elsewhere, or had before. */
    final Set<String> otherKeys = new HashSet<>();

    @Nullable Server byKey(String key) {
      return byName.getOrDefault(key, byAddress.get(key));
    }

    @Nullable Server byKeyOrOtherName(String key) {
      Server server = byKey(key);
      return server == null ? byOtherName.get(key) : server;
    }
  }

  private final Map<String, Backend> backends = new HashMap<>();
  private final Map<String, List<Server>> serversByKey = new HashMap<>();
  private final Map<String, Set<String>> keysByTable;
  private final Map<List<String>, Long> scores = new ConcurrentHashMap<>();

  /**
   * @param otherServers servers of other balancers and of earlier configurations
   * @param keysByTable the server keys that each table's replicated entries have
   */
  ServerLookup(
      List<Server> servers, Collection<Server> otherServers, Map<String, Set<String>> keysByTable) {
    this.keysByTable = keysByTable;
    for (Server server : servers) {
      Backend backend = backends.computeIfAbsent(server.backend(), name -> new Backend());
      backend.byId.put(server.id(), server);
      index(backend.byName, server.name(), server);
      if (!server.address().isEmpty()) {
        index(backend.byAddress, server.address(), server);
      }
    }
    for (Server other : otherServers) {
      Backend backend = backends.get(other.backend());
      if (backend == null) {
        continue;
      }
      backend.otherKeys.addAll(List.of(other.name(), other.address()));
      Server same = backend.byAddress.get(other.address());
      if (same != null && !backend.byName.containsKey(other.name())) {
        index(backend.byOtherName, other.name(), same);
      }
    }
  }

  private void index(Map<String, Server> inBackend, String key, Server server) {
    if (inBackend.putIfAbsent(key, server) == null) {
      serversByKey.computeIfAbsent(key, unused -> new ArrayList<>()).add(server);
    }
  }

  /** Returns the ID under which this balancer knows the server, or 0 if it lacks the server. */
  int idOf(String table, String key) {
    List<Server> owners = findOwners(table, key);
    int id = owners.isEmpty() ? 0 : owners.get(0).id();
    return owners.size() == 1 || owners.stream().allMatch(server -> server.id() == id) ? id : 0;
  }

  /**
   * Returns the name of the server that an ID selects, or an empty string. If several backends
   * share the table, the others find their server through {@link #idOf} that name.
   *
   * @param users the backends whose stick rules name the table; empty if the rules are unknown
   */
  String nameOf(String table, int id, Set<String> users) {
    Set<String> candidates = users.isEmpty() ? backendsOf(table) : users;
    return Stream.concat(Stream.of(table).filter(candidates::contains), candidates.stream())
        .flatMap(name -> Stream.ofNullable(backends.get(name)))
        .flatMap(backend -> Stream.ofNullable(backend.byId.get(id)))
        .map(Server::name)
        .findFirst()
        .orElse("");
  }

  /** Returns whether this balancer has the server, but sends no clients to it. */
  boolean isDown(String table, String key) {
    List<Server> owners = findOwners(table, key);
    return !owners.isEmpty() && owners.stream().noneMatch(Server::receivesClients);
  }

  /** Returns the server that a request to the backend would reach, or null if it is balanced. */
  @Nullable Server route(String table, String key, String backendName) {
    Backend backend = backends.get(backendName);
    if (backend == null) {
      return null;
    }
    Server named = backend.byKey(key);
    return named == null ? backend.byId.get(idOf(table, key)) : named;
  }

  /**
   * Returns the backends that probably use the table: its own, those that have stored its keys, and
   * those that have the same machines under the same names.
   */
  SortedSet<String> backendsOf(String table) {
    SortedSet<String> users = new TreeSet<>();
    if (backends.containsKey(table)) {
      users.add(table);
    }
    for (String key : keysByTable.getOrDefault(table, Set.of())) {
      for (Server owner : findOwners(table, key)) {
        users.add(owner.backend());
        for (Server namesake : serversByKey.getOrDefault(key, List.of())) {
          if (namesake.name().equals(key) && namesake.isOnSameHostAs(owner)) {
            users.add(namesake.backend());
          }
        }
      }
    }
    return users;
  }

  boolean hasAddress(String backendName, String address) {
    Backend backend = backends.get(backendName);
    return backend != null && backend.byAddress.containsKey(address);
  }

  /** Returns the servers that may have stored the key. There are several if backends are alike. */
  private List<Server> findOwners(String table, String key) {
    Backend own = backends.get(table);
    Server inOwn = own == null ? null : own.byKeyOrOtherName(key);
    if (inOwn != null) {
      return List.of(inOwn);
    }
    List<Server> owners = new ArrayList<>();
    if (own != null && own.otherKeys.contains(key)) {
      // The server is missing or was removed. Its namesake in another backend is unrelated.
      return owners;
    }
    long best = 0;
    for (Server candidate : serversByKey.getOrDefault(key, List.of())) {
      long score = score(table, candidate.backend());
      if (score > best) {
        best = score;
        owners.clear();
      }
      if (score == best) {
        owners.add(candidate);
      }
    }
    return owners;
  }

  /** Counts the table's keys that another backend has and the table's own backend lacks. */
  private long score(String table, String backendName) {
    return scores.computeIfAbsent(
        List.of(table, backendName),
        unused -> {
          Backend own = backends.getOrDefault(table, new Backend());
          Backend other = backends.getOrDefault(backendName, new Backend());
          return keysByTable.getOrDefault(table, Set.of()).stream()
              .filter(
                  key -> own.byKeyOrOtherName(key) == null && other.byKeyOrOtherName(key) != null)
              .count();
        });
  }
}
