package io.ssyncd.testkit.mishap.active;

import static io.ssyncd.testkit.mishap.active.ActiveTestbed.affects;

import io.ssyncd.testkit.ControlSocketClient.Reply;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.mishap.active.ActiveClients.Counts;
import io.ssyncd.testkit.mishap.active.ActiveClients.Exchange;
import io.ssyncd.testkit.mishap.active.Fault.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Runs the rounds of the modes {@code active} and {@code active-ci} on one testbed, under
 * continuous traffic. {@code scripts/mishap-drill} lists the checks.
 */
public final class ActiveDrill {
  private static final Duration AGREEMENT_LIMIT = Duration.ofSeconds(5);

  /** An agreement counts only if it lasts this long, which is longer than the slowest response. */
  private static final Duration STABLE = Duration.ofSeconds(1);

  /** Counters must be compared before the example's {@code expire 30s} removes them. */
  private static final Duration COUNTER_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration AGREEMENT_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration HEALTH_TIMEOUT = Duration.ofSeconds(90);
  private static final long POLL_MS = 100;
  private static final int EXAMPLES = 5;

  /** Returns one line for each violation, or an empty list. */
  private interface Check {
    List<String> violations() throws IOException;
  }

  private final ActiveTestbed testbed;
  private final List<ActiveBalancer> balancers;
  private final ActiveClients clients;
  private final Path directory;
  private final boolean timed;

  /** The reasons why the current round has failed. */
  private final List<String> failures = new ArrayList<>();

  private final List<Duration> sinceRecovery = new ArrayList<>();
  private final List<Duration> sinceUndo = new ArrayList<>();

  /** The server of each client on which all balancers agreed at the last poll. */
  private final Map<String, String> agreed = new HashMap<>();

  private ActiveDrill(ActiveTestbed testbed, ActiveClients clients, Path directory, boolean timed) {
    this.testbed = testbed;
    this.balancers = testbed.balancers();
    this.clients = clients;
    this.directory = directory;
    this.timed = timed;
  }

  /**
   * Runs the rounds with the given numbers, prints the results, and returns whether all passed.
   *
   * @param directory receives the logs; must contain the certificates in {@code tls}
   * @param timed whether to enforce the limit of 5 s, and to assume that no health check times out
   */
  public static boolean run(
      UnpackedDistribution distribution,
      Path directory,
      long seed,
      List<Integer> rounds,
      boolean timed)
      throws IOException, InterruptedException {
    try (ActiveTestbed testbed = new ActiveTestbed()) {
      Runtime.getRuntime().addShutdownHook(new Thread(testbed::close, "remove-testbed"));
      testbed.start(distribution, directory);
      try (ActiveClients clients =
          new ActiveClients(testbed.clientHost(), testbed.balancers(), seed)) {
        return new ActiveDrill(testbed, clients, directory, timed).runRounds(seed, rounds);
      }
    }
  }

  private boolean runRounds(long seed, List<Integer> rounds)
      throws IOException, InterruptedException {
    establishClients();
    int passed = 0;
    for (int round : rounds) {
      List<Fault> faults = Fault.ofRound(seed, round);
      System.out.printf("round %d at %s: %s%n", round, Instant.now(), faults);
      failures.clear();
      List<Exchange> exchanges = runRound(faults);
      if (failures.isEmpty()) {
        passed++;
        continue;
      }
      failures.forEach(failure -> System.out.println("  FAILED: " + failure));
      System.out.printf(
          "  Replay: scripts/mishap-drill %s --seed %d --only %d%n  Requests and tables: %s%n",
          timed ? "active" : "active-ci", seed, round, saveEvidence(round, exchanges));
      if (!unhealthyMembers().isEmpty()) {
        System.out.println("The cluster has not recovered, so the drill stops.");
        break;
      }
    }
    System.out.printf("%d of %d rounds passed.%n", passed, rounds.size());
    printTimes("the end of the last fault", sinceRecovery);
    printTimes("the last process start or other undo", sinceUndo);
    return passed == rounds.size();
  }

  private void establishClients() throws IOException, InterruptedException {
    require(this::unhealthyMembers);
    clients.start();
    require(() -> clients.cookies().size() < 30 ? List.of("Too few clients exist.") : List.of());
    List<String> cookies = clients.cookies();
    Instant unused = awaitAgreement(cookies);
    if (!failures.isEmpty() || agreed.isEmpty()) {
      throw new IOException("The balancers share no clients even without faults. " + failures);
    }
  }

  /** Returns the round's requests. */
  private List<Exchange> runRound(List<Fault> faults) throws IOException, InterruptedException {
    List<ActiveBalancer> byRole = balancersWithLeaderFirst();
    Map<String, String> established = new HashMap<>(agreed);
    established.keySet().retainAll(Set.copyOf(byRole.get(0).committedClients()));
    if (established.size() < agreed.size()) {
      failures.add((agreed.size() - established.size()) + " agreed clients are not committed.");
    }
    // A client has cause to move if its server dies.
    IntStream.range(0, 3)
        .filter(server -> affects(faults, server, Kind.SERVER_DEAD::equals))
        .forEach(server -> established.values().removeIf(("web" + (server + 1))::equals));
    Counts unused = clients.endCountingPeriod();

    Instant start = Instant.now();
    for (int ms : eventTimes(faults)) {
      Thread.sleep(Math.max(0, ms - since(start).toMillis()));
      testbed.applyOnly(faults.stream().filter(fault -> fault.isActiveAt(ms)).toList(), byRole);
    }
    Instant undone = Instant.now();
    require(() -> remainingFaults(faults));
    Instant recovered = Instant.now();
    Counts counts = clients.endCountingPeriod();
    List<String> cookies = clients.cookies();

    Instant agreement = awaitAgreement(cookies);
    Duration delay = Duration.between(recovered, agreement);
    sinceRecovery.add(delay);
    sinceUndo.add(Duration.between(undone, agreement));
    if (timed && delay.compareTo(AGREEMENT_LIMIT) > 0) {
      failures.add("The agreement took longer than " + format(AGREEMENT_LIMIT) + ".");
    }
    fail("Counters are wrong", poll(COUNTER_TIMEOUT, () -> wrongTotals(counts, faults)));
    fail("status does not exit with 0", poll(HEALTH_TIMEOUT, this::unhealthyMembers));
    List<Exchange> exchanges = clients.takeExchanges();
    established.keySet().retainAll(Set.copyOf(cookies));
    Set<String> movedByHealthChecks = clientsMovedByHealthChecks(established, exchanges);
    if (!timed) {
      established.keySet().removeAll(movedByHealthChecks);
    }
    checkEstablished(established, exchanges, excusedBalancers(faults, byRole), start);
    System.out.printf(
        "  leader %s; %d clients agreed %s after the end (%s after the undo); healthy after %s;"
            + " %d of %d requests served%n",
        byRole.get(0),
        agreed.size(),
        format(delay),
        format(Duration.between(undone, agreement)),
        format(since(recovered)),
        exchanges.stream().filter(Exchange::reachedServer).count(),
        exchanges.size());
    // Such a move may have followed the last poll, and must not fail the next round.
    agreed.keySet().removeAll(movedByHealthChecks);
    return exchanges;
  }

  private static List<Integer> eventTimes(List<Fault> faults) {
    return faults.stream()
        .flatMap(fault -> Stream.of(fault.startMs(), fault.endMs()))
        .distinct()
        .sorted()
        .toList();
  }

  private List<ActiveBalancer> balancersWithLeaderFirst() throws IOException, InterruptedException {
    require(this::unhealthyMembers);
    String leader =
        balancers.get(0).status().map(reply -> reply.result().path("leader").asText()).orElse("");
    return balancers.stream()
        .sorted(Comparator.comparing(each -> !each.toString().equals(leader)))
        .toList();
  }

  /**
   * A killed daemon's fault ends when its control socket responds, whatever the status. A server's
   * fault ends when all balancers see it up, because they move its clients until then.
   */
  private List<String> remainingFaults(List<Fault> faults) throws IOException {
    List<String> remaining = new ArrayList<>();
    for (ActiveBalancer balancer : balancers) {
      if (faults.stream().anyMatch(fault -> fault.kind().killsDaemon())
          && balancer.status().isEmpty()) {
        remaining.add("The daemon of " + balancer + " does not respond.");
      }
      if (faults.stream().anyMatch(fault -> fault.kind() == Kind.SERVER_DEAD)
          && !balancer.seesAllServersUp()) {
        remaining.add("A server is down on " + balancer + ".");
      }
    }
    return remaining;
  }

  /** Returns the end of the first poll of a lasting agreement, or the time of giving up. */
  private Instant awaitAgreement(List<String> cookies) throws IOException, InterruptedException {
    Instant start = Instant.now();
    while (true) {
      List<String> differing = poll(AGREEMENT_TIMEOUT, () -> compareTables(cookies));
      Instant first = Instant.now();
      if (!differing.isEmpty()) {
        fail("The balancers disagree", differing);
        return first;
      }
      while (differing.isEmpty() && since(first).compareTo(STABLE) < 0) {
        Thread.sleep(POLL_MS);
        differing = compareTables(cookies);
      }
      if (differing.isEmpty()) {
        return first;
      }
      if (since(start).compareTo(AGREEMENT_TIMEOUT) > 0) {
        fail("No agreement lasts", differing);
        return Instant.now();
      }
    }
  }

  /**
   * Updates {@link #agreed}, and returns the clients that differ. A client may be missing from all
   * tables, because its only request may have failed or its only entry may have died with a host.
   */
  private List<String> compareTables(List<String> cookies) throws IOException {
    List<Map<String, String>> tables = new ArrayList<>();
    for (ActiveBalancer balancer : balancers) {
      tables.add(balancer.servers());
    }
    agreed.clear();
    List<String> differing = new ArrayList<>();
    for (String cookie : cookies) {
      List<String> servers = tables.stream().map(table -> table.getOrDefault(cookie, "-")).toList();
      if (Collections.frequency(servers, servers.get(0)) < servers.size()) {
        differing.add(cookie + " has " + servers);
      } else if (!servers.get(0).equals("-")) {
        agreed.put(cookie, servers.get(0));
      }
    }
    return differing;
  }

  private List<String> wrongTotals(Counts counts, List<Fault> faults) throws IOException {
    // A share survives in HAProxy or in the daemon. The others keep an old copy of a lost share.
    boolean shareLost =
        IntStream.range(0, balancers.size())
            .anyMatch(
                role ->
                    affects(faults, role, Kind::killsHaproxy)
                        && affects(faults, role, Kind::killsDaemon));
    // HAProxy itself loses the last requests before a kill or a reload.
    boolean exact =
        faults.stream().noneMatch(fault -> fault.kind().killsHaproxy() || fault.kind().reloads());
    List<Map<String, Integer>> tables = new ArrayList<>();
    for (ActiveBalancer balancer : balancers) {
      tables.add(balancer.requestTotals());
    }
    List<String> wrong = new ArrayList<>();
    counts
        .sent()
        .forEach(
            (source, sent) -> {
              List<Integer> totals =
                  tables.stream().map(table -> table.getOrDefault(source, 0)).toList();
              int lowest = Collections.min(totals);
              int highest = Collections.max(totals);
              int served = counts.served(source);
              if (highest > sent
                  || (!shareLost && lowest < highest)
                  || (exact && lowest < served)) {
                wrong.add(
                    "%s has %s for %d sent and %d served".formatted(source, totals, sent, served));
              }
            });
    return wrong;
  }

  /**
   * Returns the clients that a balancer sent elsewhere in a round in which it marked their running
   * server down. One failed check suffices in a new process, and ssyncd must replicate such a move.
   * HAProxy's log has no times, so the result can include clients that moved for another reason.
   */
  private Set<String> clientsMovedByHealthChecks(
      Map<String, String> established, List<Exchange> exchanges) throws IOException {
    Set<String> moved = new HashSet<>();
    for (ActiveBalancer balancer : balancers) {
      Set<String> down = balancer.takeServersMarkedDown();
      down.retainAll(established.values());
      List<String> movedHere = new ArrayList<>();
      for (Exchange each : exchanges) {
        String server = established.getOrDefault(each.client(), each.result());
        if (each.via().equals(balancer)
            && each.reachedServer()
            && !server.equals(each.result())
            && down.contains(server)) {
          movedHere.add(each.client());
        }
      }
      if (!down.isEmpty()) {
        System.out.printf(
            "  %s marked the running servers %s down, and moved the clients %s%n",
            balancer, down, movedHere);
      }
      moved.addAll(movedHere);
    }
    return moved;
  }

  /**
   * Returns the balancers that had to serve from an empty table: HAProxy was restarted, and its
   * hold was ended by a reload, or timed out for lack of a daemon.
   */
  private List<ActiveBalancer> excusedBalancers(List<Fault> faults, List<ActiveBalancer> byRole)
      throws IOException {
    List<ActiveBalancer> excused = new ArrayList<>();
    for (int role = 0; role < byRole.size(); role++) {
      boolean noDaemon =
          affects(faults, role, kind -> kind.killsDaemon() || kind == Kind.DAEMON_HUNG);
      boolean holdEnded =
          (noDaemon && isReloadedAfterRestart(faults, role))
              || ((noDaemon || !timed) && byRole.get(role).hasHoldTimedOut());
      if (affects(faults, role, Kind::killsHaproxy) && holdEnded) {
        excused.add(byRole.get(role));
      }
    }
    return excused;
  }

  /** A reload does nothing to a HAProxy that is dead, and cannot end a later process's hold. */
  private static boolean isReloadedAfterRestart(List<Fault> faults, int role) {
    List<Fault> own = faults.stream().filter(fault -> fault.targets().contains(role)).toList();
    int restartMs =
        own.stream()
            .filter(fault -> fault.kind().killsHaproxy())
            .mapToInt(Fault::endMs)
            .max()
            .orElse(Integer.MAX_VALUE);
    return own.stream().anyMatch(fault -> fault.kind().reloads() && fault.startMs() >= restartMs);
  }

  /** Even after an excused response, the tables must return to the committed server. */
  private void checkEstablished(
      Map<String, String> established,
      List<Exchange> exchanges,
      List<ActiveBalancer> excused,
      Instant start) {
    List<String> moved = new ArrayList<>();
    established.forEach(
        (cookie, server) -> {
          if (!server.equals(agreed.get(cookie))) {
            moved.add("%s from %s to %s".formatted(cookie, server, agreed.get(cookie)));
          }
        });
    fail("Established clients have moved", moved);
    List<String> misrouted = new ArrayList<>();
    int excusedCount = 0;
    for (Exchange each : exchanges) {
      String server = established.getOrDefault(each.client(), each.result());
      if (each.start().isAfter(start) && each.reachedServer() && !server.equals(each.result())) {
        if (excused.contains(each.via())) {
          excusedCount++;
        } else {
          misrouted.add(each + " instead of " + server);
        }
      }
    }
    fail("Established clients were misrouted", misrouted);
    if (excusedCount > 0) {
      System.out.printf("  %s misrouted %d requests before the refill%n", excused, excusedCount);
    }
    fail(
        "Clients below the rate limit were denied",
        exchanges.stream()
            .filter(each -> each.result().equals("429"))
            .map(Exchange::toString)
            .toList());
  }

  private List<String> unhealthyMembers() {
    List<String> unhealthy = new ArrayList<>();
    for (ActiveBalancer balancer : balancers) {
      Optional<Reply> status = balancer.status();
      if (status.isEmpty()) {
        unhealthy.add(balancer + " does not respond");
      } else if (status.get().exitCode() != 0) {
        unhealthy.add(
            "%s exits with %d: %s"
                .formatted(
                    balancer, status.get().exitCode(), status.get().result().path("warnings")));
      }
    }
    return unhealthy;
  }

  private Path saveEvidence(int round, List<Exchange> exchanges) throws IOException {
    Path saved = Files.createDirectories(directory.resolve("round-" + round));
    Files.write(saved.resolve("requests"), exchanges.stream().map(Exchange::toString).toList());
    for (ActiveBalancer balancer : balancers) {
      Files.writeString(saved.resolve(balancer + ".tables"), balancer.dumpTables());
    }
    return saved;
  }

  private void fail(String event, List<String> violations) {
    if (!violations.isEmpty()) {
      failures.add(
          "%s (%d): %s"
              .formatted(event, violations.size(), violations.stream().limit(EXAMPLES).toList()));
    }
  }

  /** Waits for a precondition of the drill itself. */
  private static void require(Check check) throws IOException, InterruptedException {
    List<String> violations = poll(HEALTH_TIMEOUT, check);
    if (!violations.isEmpty()) {
      throw new IOException("After " + format(HEALTH_TIMEOUT) + ": " + violations);
    }
  }

  /** Returns an empty list as soon as the check passes, or its last violations on timeout. */
  private static List<String> poll(Duration timeout, Check check)
      throws IOException, InterruptedException {
    Instant start = Instant.now();
    List<String> violations = check.violations();
    while (!violations.isEmpty() && since(start).compareTo(timeout) < 0) {
      Thread.sleep(POLL_MS);
      violations = check.violations();
    }
    return violations;
  }

  private static void printTimes(String origin, List<Duration> times) {
    List<Duration> sorted = times.stream().sorted().toList();
    System.out.printf(
        "Agreement after %s: median %s, maximum %s, %d rounds above %s.%n",
        origin,
        format(sorted.get(sorted.size() / 2)),
        format(sorted.get(sorted.size() - 1)),
        sorted.stream().filter(time -> time.compareTo(AGREEMENT_LIMIT) > 0).count(),
        format(AGREEMENT_LIMIT));
  }

  private static Duration since(Instant start) {
    return Duration.between(start, Instant.now());
  }

  private static String format(Duration duration) {
    return String.format(Locale.ROOT, "%.1f s", duration.toMillis() / 1000.0);
  }
}
