package io.ssyncd.testkit.differential;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One user's HAProxy configuration, and what its clients send.
 *
 * @param sections the frontends and backends; {@link ConfigFiles} explains the placeholders
 * @param routes the backends that clients use, of which the first is the default
 * @param servers the initial number of servers in each backend
 * @param clients the number of sticky clients
 * @param keyLength the length of each client's session key
 */
record Site(
    String name,
    String sections,
    List<Route> routes,
    Set<Trait> traits,
    int servers,
    int clients,
    int keyLength,
    @Nullable Limit limit) {

  enum Trait {
    TLS,
    TCP,
    IPV6,
    FOUR_THREADS,
    /** The routes share one table, and each client alternates between them. */
    SHARED_TABLE,
    /** The servers come from DNS, so a new process cannot serve clients until it has resolved. */
    DNS,
    /** HAProxy checks the limit before the hold, so limited clients stay away during a reload. */
    LIMIT_PRECEDES_HOLD,
    /** The sticky table's key is neither the client's address nor its whole session key. */
    DERIVED_KEY
  }

  /** A request for {@code host} must reach a server of {@code backend} on {@code port}. */
  record Route(String host, String backend, int port) {}

  /**
   * A table that denies a client once its count exceeds {@link #ALLOWED}.
   *
   * @param fields the data that {@code set table} changes to ban or unban a client
   * @param countsRequests false if only {@code set table} changes the count
   * @param byAddress whether the key is the client's address instead of its session key
   * @param summedSections replaces the site's sections on active-active balancers, and keeps the
   *     count in {@link #summedTable}; empty if the limit's table stores only tags
   */
  record Limit(
      String table,
      List<String> fields,
      boolean countsRequests,
      boolean byAddress,
      String summedSections) {
    static final int ALLOWED = 5;

    Limit(String table, List<String> fields, boolean countsRequests, boolean byAddress) {
      this(table, fields, countsRequests, byAddress, "");
    }

    String summedTable() {
      return table + ConfigFiles.SUMMED_SUFFIX;
    }
  }

  /** Returns a site with four servers, 48 clients and the single backend {@code shop@}. */
  static Site of(String name, String sections, Trait... traits) {
    Route shop = new Route("shop.example", "shop@", Machines.HTTP_PORT);
    return new Site(name, sections, List.of(shop), Set.of(traits), 4, 48, 26, null);
  }

  Site withSecondRoute(String host, String backend) {
    List<Route> both = List.of(routes.get(0), new Route(host, backend, Machines.SECOND_PORT));
    return new Site(name, sections, both, traits, servers, clients, keyLength, limit);
  }

  Site withScale(int serverCount, int clientCount, int newKeyLength) {
    return new Site(name, sections, routes, traits, serverCount, clientCount, newKeyLength, limit);
  }

  Site withLimit(Limit newLimit) {
    return new Site(name, sections, routes, traits, servers, clients, keyLength, newLimit);
  }

  Site withSummedSections(String summedSections) {
    Limit old = Objects.requireNonNull(limit);
    return withLimit(
        new Limit(
            old.table(), old.fields(), old.countsRequests(), old.byAddress(), summedSections));
  }

  boolean hasSummedLimit() {
    return limit != null && !limit.summedSections().isEmpty();
  }

  boolean has(Trait trait) {
    return traits.contains(trait);
  }
}
