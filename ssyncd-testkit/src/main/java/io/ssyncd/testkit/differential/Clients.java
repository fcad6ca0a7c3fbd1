package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.differential.Comparison.Expectation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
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

  private static final int FIRST_CONTESTED_CLIENT = 4_000;
  private static final int CONTESTED_CLIENTS = 12;

  /** The pause between requests that race with a command. It leaves CPU time for the daemons. */
  private static final long RACE_INTERVAL_MS = 2;

  /** ssyncd undoes a return to a server for 10 s. The margin covers the replication of the move. */
  private static final long NO_RETURN_NANOS = TimeUnit.SECONDS.toNanos(13);

  private final Testbed testbed;
  private final boolean active;

  /** Chooses balancers. It is separate, so that the number of balancers changes no other choice. */
  private final Random routing;

  private final Site site;
  private final ConfigFiles files;

  /** The machine on which each sticky client last logged in. */
  private final Map<Integer, Integer> homes = new TreeMap<>();

  /** The count that the limit's table should hold for each limited client. */
  private final Map<Integer, Integer> counts = new TreeMap<>();

  /** The clients whose latest change may be too new to have been committed. */
  private final Set<Integer> uncommitted = new HashSet<>();

  /** The machines that each client has reached with ssyncd since its last login, inclusive. */
  private final Map<Integer, Set<Integer>> reached = new HashMap<>();

  /** When each client has left each of its earlier machines, as {@link System#nanoTime}. */
  private final Map<Integer, Map<Integer, Long>> leftNanos = new HashMap<>();

  private final List<Comparison> comparisons = new ArrayList<>();
  private int nextLimitedClient = FIRST_LIMITED_CLIENT;
  private int nextContestedClient = FIRST_CONTESTED_CLIENT;
  private int visits;

  /** A request that both setups receive. Only a login's server name can differ between them. */
  private record Probe(int balancer, Expectation expected, Request plain, Request ssyncd) {}

  /** The machines on which each client of a conflict may end up. */
  record Contest(Map<Integer, Set<Integer>> candidates) {}

  interface Action {
    void run() throws IOException;
  }

  /** An event that runs in one setup while its clients send requests. */
  interface Disruption {
    void run(Balancer balancer) throws IOException;
  }

  Clients(Testbed testbed, Scenario scenario, ConfigFiles files) {
    this.testbed = testbed;
    this.site = scenario.site();
    this.active = scenario.active();
    this.routing = new Random(scenario.seed());
    this.files = files;
  }

  List<Comparison> comparisons() {
    return comparisons;
  }

  /** Sends every sticky client to each of the balancers. A tenth of them then log out. */
  void sendReturning(List<Integer> balancers, boolean hasBlog, Random random) {
    visits++;
    List<Integer> order = new ArrayList<>(balancers);
    Collections.shuffle(order, routing);
    for (int balancer : order) {
      forgetMoved(compare(returningClients(balancer, hasBlog)));
    }
    forgetSome(random, 10);
  }

  /** Sends the clients of the given machines to one balancer. */
  void sendReturning(int balancer, boolean hasBlog, Set<Integer> machines) {
    List<Probe> probes = returningClients(balancer, hasBlog);
    probes.removeIf(probe -> !machines.contains(probe.expected().machine()));
    forgetMoved(compare(probes));
  }

  /** Makes clients change their server at the next login, which updates their entries. */
  void forgetSome(Random random, int oneIn) {
    homes.keySet().removeIf(client -> random.nextInt(oneIn) == 0);
  }

  private int anyOf(List<Integer> balancers) {
    return balancers.get(routing.nextInt(balancers.size()));
  }

  private Probe returning(int balancer, int client, int machine) {
    Request request = new Request(site, client, routeOf(client), "/", "");
    return new Probe(balancer, Expectation.servedBy(machine), request, request);
  }

  private List<Probe> returningClients(int balancer, boolean hasBlog) {
    List<Probe> probes = new ArrayList<>();
    homes.forEach(
        (client, home) -> {
          if (hasBlog || client < FIRST_BLOG_CLIENT) {
            probes.add(returning(balancer, client, home));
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
    compare(List.of(new Probe(balancer, Expectation.SERVED, request, request)));
  }

  /** Makes the sticky clients log in again before they are next compared. */
  void forgetSessions() {
    homes.clear();
  }

  /** Logs in the clients without a home. The site gains a tenth of its clients at each visit. */
  void logIn(List<Integer> balancers, boolean hasBlog, Random random) throws IOException {
    int arrived = Math.min(site.clients(), site.clients() * (5 + visits) / 10);
    List<Integer> clients =
        IntStream.concat(
                IntStream.rangeClosed(1, arrived),
                IntStream.range(0, hasBlog ? BLOG_CLIENTS : 0).map(i -> FIRST_BLOG_CLIENT + i))
            .filter(client -> !homes.containsKey(client))
            .boxed()
            .toList();
    Map<Integer, Integer> chosen = new HashMap<>();
    clients.forEach(client -> chosen.put(client, anyOf(balancers)));
    for (int balancer : balancers) {
      logIn(
          balancer,
          clients.stream().filter(client -> Objects.equals(chosen.get(client), balancer)).toList(),
          random);
    }
  }

  private void logIn(int balancer, List<Integer> clients, Random random) throws IOException {
    List<Balancer.ServerState> plain = testbed.plain.get(balancer).servers();
    List<Balancer.ServerState> ssyncd = testbed.ssyncd.get(balancer).servers();
    List<Probe> logins = new ArrayList<>();
    for (int client : clients) {
      Site.Route route = routeOf(client);
      Map<Integer, String> plainNames = Balancer.usableServers(plain, files.name(route.backend()));
      Map<Integer, String> names = Balancer.usableServers(ssyncd, files.name(route.backend()));
      List<Integer> allowed =
          names.keySet().stream().filter(machine -> mayMoveTo(client, machine)).toList();
      if (allowed.isEmpty()) {
        continue;
      }
      int home = allowed.get(random.nextInt(allowed.size()));
      logins.add(
          new Probe(
              balancer,
              Expectation.servedBy(home),
              new Request(site, client, route, "/", Objects.requireNonNull(plainNames.get(home))),
              new Request(site, client, route, "/", Objects.requireNonNull(names.get(home)))));
    }
    for (Comparison login : compare(logins)) {
      if (!login.plainMeetsExpectation()) {
        throw new IllegalStateException("A login failed with plain peers: " + login);
      }
      homes.put(login.client(), login.expected().machine());
      uncommitted.add(login.client());
      onLogin(login.client(), login.expected().machine());
    }
  }

  /** Logs in clients that no balancer knows yet, and returns them. */
  List<Integer> logInNew(int balancer, Random random) throws IOException {
    List<Integer> clients = new ArrayList<>();
    while (clients.size() < CONTESTED_CLIENTS) {
      clients.add(nextContestedClient++);
    }
    logIn(balancer, clients, random);
    return clients;
  }

  /** Sends the given sticky clients to one balancer. */
  void sendReturning(int balancer, List<Integer> clients) {
    List<Probe> probes = returningClients(balancer, /* hasBlog= */ false);
    probes.removeIf(probe -> !clients.contains(probe.plain().client()));
    forgetMoved(compare(probes));
  }

  private boolean mayMoveTo(int client, int machine) {
    Long left = leftNanos.getOrDefault(client, Map.of()).get(machine);
    return !active
        || (!reached.getOrDefault(client, Set.of()).contains(machine)
            && (left == null || System.nanoTime() - left > NO_RETURN_NANOS));
  }

  private void onLogin(int client, int home) {
    Map<Integer, Long> left = leftNanos.computeIfAbsent(client, absent -> new HashMap<>());
    reached.getOrDefault(client, Set.of()).forEach(machine -> left.put(machine, System.nanoTime()));
    reached.put(client, new HashSet<>(Set.of(home)));
  }

  /** Returns the clients of the site's own backends that have logged in. */
  List<Integer> stickyClients() {
    return homes.keySet().stream().filter(client -> client < FIRST_BLOG_CLIENT).toList();
  }

  /** Sends each client of a failed machine to one balancer, and returns those that have left it. */
  List<Integer> leave(List<Integer> balancers, int machine) {
    List<Integer> clients =
        stickyClients().stream()
            .filter(client -> Objects.equals(homes.get(client), machine))
            .toList();
    forget(clients);
    return compare(
            clients.stream()
                .map(client -> returning(anyOf(balancers), client, Machines.SPARE))
                .toList())
        .stream()
        .filter(Comparison::bothMeetExpectation)
        .map(Comparison::client)
        .toList();
  }

  /** Checks that no balancer sends these clients to their earlier servers. */
  void expectOnSpare(List<Integer> balancers, List<Integer> clients) {
    forget(clients);
    for (int balancer : balancers) {
      compare(clients.stream().map(client -> returning(balancer, client, Machines.SPARE)).toList());
    }
  }

  /** Removes some sticky clients from all balancers, and returns them. */
  List<Integer> purgeSessions(List<Integer> balancers, int count, Random random)
      throws IOException {
    String table =
        testbed.plain.get(0).tables().stream()
            .filter(name -> name.startsWith("shop") || name.startsWith("ssyncd/"))
            .findFirst()
            .orElseThrow();
    List<Integer> candidates = new ArrayList<>(stickyClients());
    candidates.removeIf(
        client ->
            !site.has(Site.Trait.SHARED_TABLE) && !routeOf(client).equals(site.routes().get(0)));
    Collections.shuffle(candidates, random);
    List<Integer> clients = candidates.subList(0, Math.min(count, candidates.size()));
    for (int client : clients) {
      String key =
          site.sections().contains("stick on src")
              ? Request.address(site, client)
              : Request.sessionKey(site, client);
      testbed.plain.forEach(balancer -> balancer.clearEntry(table, key));
      whileSending(
          balancers.stream().map(balancer -> returning(balancer, client, 0)).toList(),
          () -> testbed.members.purge(anyOf(balancers), key));
    }
    return clients;
  }

  /**
   * Runs the action while ssyncd's balancers receive requests. Plain peers receive none, because a
   * refresh could undo the operator's command there, and the comparison would then check nothing.
   */
  private void whileSending(List<Probe> probes, Action action) throws IOException {
    AtomicBoolean finished = new AtomicBoolean();
    Future<Boolean> traffic =
        testbed.submit(
            () -> {
              for (int i = 0; !finished.get() && !probes.isEmpty(); i = (i + 1) % probes.size()) {
                Response unused = send(probes.get(i), false);
                TimeUnit.MILLISECONDS.sleep(RACE_INTERVAL_MS);
              }
              return true;
            });
    try {
      action.run();
    } finally {
      finished.set(true);
      Testbed.join(traffic);
    }
  }

  /**
   * Logs in new and known clients on all of ssyncd's balancers at once, on different servers. Plain
   * peers take no part, because they need not agree afterwards.
   */
  Contest logInEverywhere(List<Integer> balancers, Random random) throws IOException {
    List<Integer> clients = new ArrayList<>(stickyClients());
    Collections.shuffle(clients, random);
    clients.subList(Math.min(clients.size(), CONTESTED_CLIENTS / 2), clients.size()).clear();
    while (clients.size() < CONTESTED_CLIENTS) {
      clients.add(nextContestedClient++);
    }
    List<Balancer.ServerState> servers = testbed.ssyncd.get(0).servers();
    Map<Integer, Set<Integer>> candidates = new TreeMap<>();
    List<Probe> logins = new ArrayList<>();
    for (int client : clients) {
      // A known client keeps its home if ssyncd undoes all its moves.
      Set<Integer> machines = reached.computeIfAbsent(client, absent -> new HashSet<>());
      Site.Route route = routeOf(client);
      List<Map.Entry<Integer, String>> targets =
          new ArrayList<>(Balancer.usableServers(servers, files.name(route.backend())).entrySet());
      Collections.shuffle(targets, random);
      for (int balancer : balancers) {
        Map.Entry<Integer, String> target = targets.get(balancer % targets.size());
        Request login = new Request(site, client, route, "/", target.getValue());
        logins.add(new Probe(balancer, Expectation.SERVED, login, login));
        machines.add(target.getKey());
      }
      candidates.put(client, Set.copyOf(machines));
    }
    Response[] unused = sendAll(logins.size(), i -> send(logins.get(i), false));
    forget(clients);
    return new Contest(candidates);
  }

  /** Throws unless all of ssyncd's balancers send each client to the same candidate. */
  void requireOneWinner(List<Integer> balancers, Contest contest) {
    contest
        .candidates()
        .forEach(
            (client, candidates) -> {
              List<Response> responses =
                  balancers.stream()
                      .map(balancer -> send(returning(balancer, client, 0), false))
                      .toList();
              List<Integer> machines =
                  responses.stream().map(Response::machine).distinct().toList();
              if (machines.size() > 1 || !candidates.containsAll(machines)) {
                throw new AssertionError(
                    "Client c%d logged in on the machines %s, but ssyncd's balancers now respond with %s."
                        .formatted(client, candidates, responses));
              }
            });
  }

  /**
   * New clients start with a burst, so that some client is always just below the limit.
   *
   * @param awaitPropagation runs before each client's next request
   */
  void sendLimitedRequests(List<Integer> balancers, Random random, Action awaitPropagation)
      throws IOException {
    Map<Integer, Integer> bursts = new TreeMap<>();
    counts.keySet().forEach(client -> bursts.put(client, 1));
    for (int i = 0; i < NEW_LIMITED_CLIENTS; i++) {
      int client = nextLimitedClient++;
      counts.put(client, 0);
      if (limit().countsRequests()) {
        bursts.put(client, 1 + random.nextInt(Site.Limit.ALLOWED + 2));
      } else if (random.nextBoolean()) {
        setCount(anyOf(balancers), client, BANNED_COUNT);
      }
    }
    while (!bursts.isEmpty()) {
      awaitPropagation.run();
      List<Probe> probes = new ArrayList<>();
      for (int client : bursts.keySet()) {
        if (limit().countsRequests()) {
          counts.merge(client, 1, Integer::sum);
          uncommitted.add(client);
        }
        probes.add(limitedRequest(anyOf(balancers), client));
      }
      forgetMoved(compare(probes));
      bursts.replaceAll((client, left) -> left - 1);
      bursts.entrySet().removeIf(b -> b.getValue() == 0 || !counts.containsKey(b.getKey()));
    }
  }

  private Probe limitedRequest(int balancer, int client) {
    Request request = new Request(site, client, site.routes().get(0), "/search", "");
    return new Probe(
        balancer, isDenied(client) ? Expectation.DENIED : Expectation.SERVED, request, request);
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
  void setEntries(List<Integer> balancers, Random random) throws IOException {
    for (int client : List.copyOf(counts.keySet())) {
      // Only a purge lowers the other balancers' shares of a sum.
      if (random.nextInt(3) == 0 && !(isSummed() && isDenied(client))) {
        int count = isDenied(client) ? 0 : BANNED_COUNT;
        whileSending(refreshes(balancers, client), () -> setCount(anyOf(balancers), client, count));
      }
    }
  }

  private boolean isSummed() {
    return active && site.hasSummedLimit();
  }

  /**
   * Returns the requests that may race with a change of the client's ban. They must not create the
   * entry, because HAProxy lets any peer's new entry overwrite a ban that it has not reported yet.
   */
  private List<Probe> refreshes(List<Integer> balancers, int client) throws IOException {
    boolean mayRace = active && !limit().countsRequests();
    for (int balancer : balancers) {
      mayRace =
          mayRace
              && testbed
                  .ssyncd
                  .get(balancer)
                  .hasEntry(files.name(limit().table()), limitKey(client));
    }
    return mayRace
        ? balancers.stream().map(each -> limitedRequest(each, client)).toList()
        : List.of();
  }

  /** Unbans some clients, with {@code clear table} on all plain peers and a purge with ssyncd. */
  void purgeDenied(List<Integer> balancers, int count, Random random) throws IOException {
    List<Integer> denied =
        new ArrayList<>(counts.keySet().stream().filter(this::isDenied).toList());
    Collections.shuffle(denied, random);
    for (int client : denied.subList(0, Math.min(count, denied.size()))) {
      testbed.plain.forEach(each -> each.clearEntry(files.name(limit().table()), limitKey(client)));
      whileSending(
          refreshes(balancers, client),
          () -> testbed.members.purge(anyOf(balancers), limitKey(client)));
      counts.put(client, 0);
    }
  }

  private void setCount(int balancer, int client, int count) throws IOException {
    StringBuilder command = new StringBuilder(" key " + limitKey(client));
    limit().fields().forEach(field -> command.append(" data." + field + " " + count));
    testbed.plain.get(balancer).run("set table " + files.name(limit().table()) + command);
    String table = isSummed() ? limit().summedTable() : limit().table();
    testbed.ssyncd.get(balancer).run("set table " + files.name(table) + command);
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
    List<Probe> probes = returningClients(balancer, hasBlog);
    probes.removeIf(probe -> !stableMachines.contains(probe.expected().machine()));
    if (!site.has(Site.Trait.LIMIT_PRECEDES_HOLD)) {
      counts.keySet().stream()
          .filter(this::isDenied)
          .forEach(c -> probes.add(limitedRequest(balancer, c)));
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
                Response response = send(probe, isPlain);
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
          return first != null ? first : send(probes.get(i), isPlain);
        });
  }

  private List<Comparison> compare(List<Probe> probes) {
    Future<Response[]> plain =
        testbed.submit(() -> sendAll(probes.size(), i -> send(probes.get(i), true)));
    Response[] ssyncd = sendAll(probes.size(), i -> send(probes.get(i), false));
    return record(probes, Testbed.join(plain), ssyncd);
  }

  private Response send(Probe probe, boolean isPlain) {
    Balancer balancer = (isPlain ? testbed.plain : testbed.ssyncd).get(probe.balancer());
    return testbed.sender.send(
        balancer.address(), ConfigFiles.CLIENT_PORT, isPlain ? probe.plain() : probe.ssyncd());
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
      reached
          .computeIfAbsent(probe.plain().client(), absent -> new HashSet<>())
          .add(ssyncd[i].machine());
      results.add(new Comparison(probe.plain().client(), probe.expected(), plain[i], ssyncd[i]));
    }
    comparisons.addAll(results);
    return results;
  }
}
