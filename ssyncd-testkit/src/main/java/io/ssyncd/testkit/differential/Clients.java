package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.differential.Comparison.Expectation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The clients of one round, and their histories.
 *
 * <p>Invariant: between steps, each client has the same history in both setups. A sticky client
 * that either setup has moved logs in again in both. A limited client that either setup has
 * forgotten takes no further part.
 */
final class Clients {
  private static final int CONNECTIONS_PER_SETUP = 3;
  private static final int FIRST_LIMITED_CLIENT = 10_000;
  private static final int NEW_LIMITED_CLIENTS = 8;
  private static final int BANNED_COUNT = 100;

  /** Sticky clients with a higher number use the optional backend. */
  private static final int FIRST_BLOG_CLIENT = 5_000;

  private static final int BLOG_CLIENTS = 8;

  private final Testbed testbed;
  private final Site site;
  private final ConfigFiles files;

  /** The machine on which each sticky client last logged in. */
  private final Map<Integer, Integer> homes = new TreeMap<>();

  /** The count that the limit's table should hold for each limited client. */
  private final Map<Integer, Integer> counts = new TreeMap<>();

  /** The clients whose latest change may be too new to have been committed. */
  private final Set<Integer> uncommitted = new HashSet<>();

  private final List<Comparison> comparisons = new ArrayList<>();
  private int nextLimitedClient = FIRST_LIMITED_CLIENT;
  private int visits;

  /** A request that both setups receive. Only a login's server name can differ between them. */
  private record Probe(Expectation expected, Request plain, Request ssyncd) {}

  /** An event that runs in one setup while its clients send requests. */
  interface Disruption {
    void run(Balancer balancer) throws IOException;
  }

  Clients(Testbed testbed, Site site, ConfigFiles files) {
    this.testbed = testbed;
    this.site = site;
    this.files = files;
  }

  List<Comparison> comparisons() {
    return comparisons;
  }

  /** Sends every client to the balancer, and then lets clients log in. */
  void visit(int balancer, boolean hasBlog, Random random) throws IOException {
    visits++;
    forgetMoved(compare(balancer, returningClients(hasBlog)));
    // These clients change their server, which updates their entries.
    homes.keySet().removeIf(client -> random.nextInt(10) == 0);
    logIn(balancer, hasBlog, random);
    if (site.limit() != null) {
      sendLimitedRequests(balancer, random);
    }
  }

  private List<Probe> returningClients(boolean hasBlog) {
    List<Probe> probes = new ArrayList<>();
    homes.forEach(
        (client, home) -> {
          if (hasBlog || client < FIRST_BLOG_CLIENT) {
            Request request = new Request(site, client, routeOf(client), "/", "");
            probes.add(new Probe(Expectation.servedBy(home), request, request));
          }
        });
    return probes;
  }

  private Site.Route routeOf(int client) {
    if (client >= FIRST_BLOG_CLIENT) {
      return ConfigFiles.BLOG;
    }
    int shift = site.has(Site.Trait.SHARED_TABLE) ? visits : 0;
    return site.routes().get((client + shift) % site.routes().size());
  }

  private void forgetMoved(List<Comparison> results) {
    results.stream()
        .filter(result -> !result.bothMeetExpectation())
        .forEach(result -> forget(List.of(result.client())));
  }

  private void forget(Collection<Integer> clients) {
    homes.keySet().removeAll(clients);
    counts.keySet().removeAll(clients);
  }

  /** Returns when the hold admits clients, so that an operator's command meets filled tables. */
  void awaitEndOfHold(int balancer) {
    Request request = new Request(site, 0, site.routes().get(0), "/", "");
    compare(balancer, List.of(new Probe(Expectation.SERVED, request, request)));
  }

  /** Makes the sticky clients log in again before they are next compared. */
  void forgetSessions() {
    homes.clear();
  }

  /** Logs in the clients without a home. The site gains a tenth of its clients at each visit. */
  void logIn(int balancer, boolean hasBlog, Random random) throws IOException {
    List<Balancer.ServerState> plain = testbed.plain.get(balancer).servers();
    List<Balancer.ServerState> ssyncd = testbed.ssyncd.get(balancer).servers();
    int arrived = Math.min(site.clients(), site.clients() * (5 + visits) / 10);
    List<Integer> clients =
        IntStream.concat(
                IntStream.rangeClosed(1, arrived),
                IntStream.range(0, hasBlog ? BLOG_CLIENTS : 0).map(i -> FIRST_BLOG_CLIENT + i))
            .filter(client -> !homes.containsKey(client))
            .boxed()
            .toList();
    List<Probe> logins = new ArrayList<>();
    for (int client : clients) {
      Site.Route route = routeOf(client);
      Map<Integer, String> plainNames = Balancer.usableServers(plain, files.name(route.backend()));
      Map<Integer, String> names = Balancer.usableServers(ssyncd, files.name(route.backend()));
      int home = List.copyOf(names.keySet()).get(random.nextInt(names.size()));
      logins.add(
          new Probe(
              Expectation.servedBy(home),
              new Request(site, client, route, "/", Objects.requireNonNull(plainNames.get(home))),
              new Request(site, client, route, "/", Objects.requireNonNull(names.get(home)))));
    }
    for (Comparison login : compare(balancer, logins)) {
      if (!login.plainMeetsExpectation()) {
        throw new IllegalStateException("A login failed with plain peers: " + login);
      }
      homes.put(login.client(), login.expected().machine());
      uncommitted.add(login.client());
    }
  }

  /** New clients start with a burst, so that some client is always just below the limit. */
  private void sendLimitedRequests(int balancer, Random random) throws IOException {
    Map<Integer, Integer> bursts = new TreeMap<>();
    counts.keySet().forEach(client -> bursts.put(client, 1));
    for (int i = 0; i < NEW_LIMITED_CLIENTS; i++) {
      int client = nextLimitedClient++;
      counts.put(client, 0);
      if (limit().countsRequests()) {
        bursts.put(client, 1 + random.nextInt(Site.Limit.ALLOWED + 2));
      } else if (random.nextBoolean()) {
        setCount(balancer, client, BANNED_COUNT);
      }
    }
    while (!bursts.isEmpty()) {
      List<Probe> probes = new ArrayList<>();
      for (int client : bursts.keySet()) {
        if (limit().countsRequests()) {
          counts.merge(client, 1, Integer::sum);
          uncommitted.add(client);
        }
        probes.add(limitedRequest(client));
      }
      forgetMoved(compare(balancer, probes));
      bursts.replaceAll((client, left) -> left - 1);
      bursts.entrySet().removeIf(b -> b.getValue() == 0 || !counts.containsKey(b.getKey()));
    }
  }

  private Probe limitedRequest(int client) {
    Request request = new Request(site, client, site.routes().get(0), "/search", "");
    return new Probe(isDenied(client) ? Expectation.DENIED : Expectation.SERVED, request, request);
  }

  private boolean isDenied(int client) {
    return counts.getOrDefault(client, 0) > Site.Limit.ALLOWED;
  }

  private Site.Limit limit() {
    return Objects.requireNonNull(site.limit());
  }

  private String limitKey(int client) {
    return limit().byAddress() ? Request.address(site, client) : Request.sessionKey(site, client);
  }

  /** Bans about a third of the admitted clients, and unbans about a third of the denied ones. */
  void setEntries(int balancer, Random random) throws IOException {
    for (int client : List.copyOf(counts.keySet())) {
      if (random.nextInt(3) == 0) {
        setCount(balancer, client, isDenied(client) ? 0 : BANNED_COUNT);
      }
    }
  }

  private void setCount(int balancer, int client, int count) throws IOException {
    StringBuilder command =
        new StringBuilder("set table " + files.name(limit().table()) + " key " + limitKey(client));
    limit().fields().forEach(field -> command.append(" data." + field + " " + count));
    testbed.plain.get(balancer).run(command.toString());
    testbed.ssyncd.get(balancer).run(command.toString());
    counts.put(client, count);
    uncommitted.add(client);
  }

  /** Removes the entries of about half of the denied clients from the given balancers. */
  void clearEntries(List<Balancer> balancers, Random random) {
    for (int client : List.copyOf(counts.keySet())) {
      if (isDenied(client) && random.nextBoolean()) {
        balancers.forEach(each -> each.clearEntry(files.name(limit().table()), limitKey(client)));
        counts.put(client, 0);
        uncommitted.add(client);
      }
    }
  }

  /** Records that ssyncd has committed all logins. Counters and deletions take longer. */
  void onLoginsCommitted() {
    uncommitted.removeIf(client -> client < FIRST_LIMITED_CLIENT);
  }

  void onEverythingCommitted() {
    uncommitted.clear();
  }

  /** Exempts the clients whose latest change an unplanned election may have discarded. */
  void forgetUncommitted() {
    forget(uncommitted);
    uncommitted.clear();
  }

  /**
   * Runs the disruption in both setups while clients return continuously.
   *
   * <p>Both setups can lose a change that races with a reload. Only clients whose response cannot
   * depend on such a change take part: those with a home among {@code stableMachines}, and those
   * that are already denied.
   */
  void visitDuring(
      int balancer, boolean hasBlog, Collection<Integer> stableMachines, Disruption disruption) {
    List<Probe> probes = new ArrayList<>(returningClients(hasBlog));
    probes.removeIf(probe -> !stableMachines.contains(probe.expected().machine()));
    if (!site.has(Site.Trait.LIMIT_PRECEDES_HOLD)) {
      counts.keySet().stream().filter(this::isDenied).forEach(c -> probes.add(limitedRequest(c)));
    }
    Future<Response[]> plain =
        testbed.submit(() -> sendDuring(testbed.plain.get(balancer), probes, true, disruption));
    Future<Response[]> ssyncd =
        testbed.submit(() -> sendDuring(testbed.ssyncd.get(balancer), probes, false, disruption));
    forgetMoved(record(probes, Testbed.join(plain), Testbed.join(ssyncd)));
  }

  /** Returns each client's first unexpected response, or else its response after the disruption. */
  private Response[] sendDuring(
      Balancer balancer, List<Probe> probes, boolean isPlain, Disruption disruption)
      throws IOException {
    @Nullable Response[] unexpected = new Response[probes.size()];
    AtomicBoolean finished = new AtomicBoolean();
    Future<Boolean> traffic =
        testbed.submit(
            () -> {
              for (int i = 0; !finished.get() && !probes.isEmpty(); i = (i + 1) % probes.size()) {
                Probe probe = probes.get(i);
                Response response = send(balancer, probe, isPlain);
                // A restart refuses and resets connections in both setups. Browsers retry them.
                if (response.status() != 0
                    && !probe.expected().isMetBy(response)
                    && unexpected[i] == null) {
                  unexpected[i] = response;
                }
              }
              return true;
            });
    try {
      disruption.run(balancer);
    } finally {
      finished.set(true);
      Testbed.join(traffic);
    }
    return sendAll(
        probes.size(),
        i -> {
          Response first = unexpected[i];
          return first != null ? first : send(balancer, probes.get(i), isPlain);
        });
  }

  private List<Comparison> compare(int balancer, List<Probe> probes) {
    Future<Response[]> plain =
        testbed.submit(
            () ->
                sendAll(
                    probes.size(), i -> send(testbed.plain.get(balancer), probes.get(i), true)));
    Response[] ssyncd =
        sendAll(probes.size(), i -> send(testbed.ssyncd.get(balancer), probes.get(i), false));
    return record(probes, Testbed.join(plain), ssyncd);
  }

  private Response send(Balancer balancer, Probe probe, boolean isPlain) {
    return testbed.sender.send(balancer.address(), isPlain ? probe.plain() : probe.ssyncd());
  }

  private Response[] sendAll(int count, IntFunction<Response> request) {
    Response[] responses = new Response[count];
    List<Future<Boolean>> connections = new ArrayList<>();
    for (int first = 0; first < CONNECTIONS_PER_SETUP; first++) {
      int start = first;
      connections.add(
          testbed.submit(
              () -> {
                for (int i = start; i < count; i += CONNECTIONS_PER_SETUP) {
                  responses[i] = request.apply(i);
                }
                return true;
              }));
    }
    connections.forEach(Testbed::join);
    return responses;
  }

  private List<Comparison> record(List<Probe> probes, Response[] plain, Response[] ssyncd) {
    List<Comparison> results = new ArrayList<>();
    for (int i = 0; i < probes.size(); i++) {
      Probe probe = probes.get(i);
      results.add(new Comparison(probe.plain().client(), probe.expected(), plain[i], ssyncd[i]));
    }
    comparisons.addAll(results);
    return results;
  }
}
