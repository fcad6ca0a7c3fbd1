package io.ssyncd.testkit.differential;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;

/**
 * A round in which clients use all balancers of both setups. Every change has reached all balancers
 * before the next request that depends on it, unless a step races on purpose.
 */
final class ActiveRound extends Round {
  /** For this long after an assignment or a purge, ssyncd undoes a move from a working server. */
  private static final Duration SETTLE_TIME = Duration.ofMillis(1100);

  private static final Duration CONFLICT_TIME = Duration.ofSeconds(2);

  /** ssyncd learns within this time that a server is down, and then repeats an undone move. */
  private static final Duration HEALTH_DELAY = Duration.ofSeconds(3);

  /** A purge takes seconds, because it also erases the client from the Raft log. */
  private static final int PURGED_CLIENTS = 1;

  ActiveRound(Testbed testbed, Scenario scenario, int number) {
    super(testbed, scenario, number);
  }

  @Override
  void execute(Step step) throws IOException {
    if (step instanceof Step.Traffic traffic) {
      visit(new Random(traffic.seed()));
    } else if (step instanceof Step.SetEntries set) {
      awaitEndOfHolds();
      clients.setEntries(connected(), new Random(set.seed()));
    } else if (step instanceof Step.ClearEntries clear) {
      awaitEndOfHolds();
      clients.purgeDenied(connected(), PURGED_CLIENTS, new Random(clear.seed()));
    } else if (step instanceof Step.ClearSessions clear) {
      clearSessions(new Random(clear.seed()));
    } else if (step instanceof Step.Purge purge) {
      awaitEndOfHolds();
      List<Integer> purged =
          clients.purgeSessions(connected(), PURGED_CLIENTS, new Random(purge.seed()));
      awaitPropagation();
      clients.expectOnSpare(connected(), purged);
    } else if (step instanceof Step.Conflict conflict) {
      Clients.Contest contest = clients.logInEverywhere(connected(), new Random(conflict.seed()));
      allow(CONFLICT_TIME);
      clients.requireOneWinner(connected(), contest);
    } else if (step instanceof Step.ShortOutage outage) {
      failAfterLogins(outage.machine(), new Random(outage.seed()));
    } else {
      super.execute(step);
    }
    // The next step must be able to meet a ban or an unban that is not committed yet.
    if (!(step instanceof Step.ChangeBans)) {
      awaitPropagation();
    }
  }

  /** Returns the balancers that take part in the replication. */
  private List<Integer> connected() {
    return members.running();
  }

  private boolean allHaveBlog() {
    return deployments.stream().allMatch(Deployment::hasBlog);
  }

  private void visit(Random random) throws IOException {
    for (int i = 0; i < Testbed.BALANCERS; i++) {
      // A balancer without its daemon still serves the clients that it knows.
      if (!members.isRunning(i) && testbed.ssyncd.get(i).isRunning()) {
        clients.sendReturning(i, allHaveBlog(), stableMachines());
      }
    }
    clients.sendReturning(connected(), allHaveBlog(), random);
    allow(SETTLE_TIME);
    clients.logIn(connected(), allHaveBlog(), random);
    if (site.limit() != null) {
      clients.sendLimitedRequests(connected(), random, this::awaitPropagation);
    }
  }

  /** The clients that leave the machine must stay on their new server after it has recovered. */
  private void failAfterLogins(int machine, Random random) throws IOException {
    clients.forgetSome(random, 3);
    allow(SETTLE_TIME);
    clients.logIn(connected(), allHaveBlog(), random);
    awaitPropagation();
    testbed.machines.setDown(machine, true);
    awaitCurrentServers();
    List<Integer> moved = clients.leave(connected(), machine);
    allow(HEALTH_DELAY);
    testbed.machines.setDown(machine, false);
    awaitCurrentServers();
    clients.expectOnSpare(connected(), moved);
  }

  /**
   * ssyncd's operator uses {@code ssyncdctl clear}, because a following reload can undo {@code
   * clear table}.
   */
  private void clearSessions(Random random) throws IOException {
    awaitEndOfHolds();
    List<String> tables = stickyTables(testbed.plain.get(0));
    for (Balancer balancer : testbed.plain) {
      for (String table : stickyTables(balancer)) {
        balancer.run("clear table " + table);
      }
    }
    // The peers protocol omits the section from the name of a table that the section declares.
    members.clearTables(name -> tables.contains(name) || tables.contains("ssyncd" + name));
    awaitPropagation();
    clients.expectOnSpare(connected(), clients.stickyClients());
    clients.forgetSessions();
    allow(SETTLE_TIME);
    clients.logIn(connected(), allHaveBlog(), random);
  }

  private void awaitEndOfHolds() {
    connected().forEach(clients::awaitEndOfHold);
  }

  /** Returns the machines that are up, and that all balancers know. */
  private Set<Integer> stableMachines() {
    Set<Integer> machines = new HashSet<>(deployments.get(0).machines());
    deployments.forEach(each -> machines.retainAll(each.machines()));
    machines.removeIf(testbed.machines::isDown);
    return machines;
  }

  /** Lets a time pass that the guide states. No condition shows its end. */
  private void allow(Duration documented) throws IOException {
    awaitPropagation();
    long endNanos = System.nanoTime() + documented.toNanos();
    Polling.until("the end of " + documented, () -> System.nanoTime() - endNanos >= 0);
  }

  /**
   * Sends three markers from each balancer. The first can overtake earlier changes, as {@link
   * #awaitPlainPeers} explains. The second is committed after them, and the third reaches HAProxy
   * after that commit. A marker's arrival alone proves nothing about a changed server, because a
   * new entry does not wait for the log.
   */
  private void awaitPropagation() throws IOException {
    List<Integer> connected = connected();
    String summed = files.name(ConfigFiles.SUMMED_MARKER_TABLE);
    for (int pass = 0; pass < 3; pass++) {
      List<String> keys = new ArrayList<>();
      for (int source : connected) {
        String key = nextMarker();
        keys.add(key);
        testbed
            .plain
            .get(source)
            .run("set table %s key %s data.gpt0 1".formatted(markerTable, key));
        Balancer balancer = testbed.ssyncd.get(source);
        balancer.run("set table %s key %s data.gpt0 1".formatted(markerTable, key));
        balancer.run("set table %s key %s data.gpc0 1".formatted(summed, key));
      }
      for (int target : connected) {
        if (pass == 1) {
          Polling.until(
              "the commit of the markers " + keys,
              () -> members.hasCommitted(target, markerTable, keys));
        }
        for (int i = 0; i < keys.size(); i++) {
          if (connected.get(i) != target) {
            awaitMarker(testbed.plain.get(target), markerTable, keys.get(i));
            awaitMarker(testbed.ssyncd.get(target), markerTable, keys.get(i));
            awaitMarker(testbed.ssyncd.get(target), summed + ".others", keys.get(i));
          }
        }
      }
    }
  }

  private static void awaitMarker(Balancer balancer, String table, String key) {
    Polling.until(
        "marker " + key + " in " + table + " on " + balancer.address(),
        () -> balancer.hasEntry(table, key));
  }

  @Override
  Members.Holder awaitHolder() {
    return members.awaitLeader();
  }

  @Override
  boolean serves(int index) {
    return true;
  }

  /** Each step ends with {@link #awaitPropagation}, and an election discards no change. */
  @Override
  void awaitEverythingCommitted() {}

  @Override
  void onUnplannedElection() {}
}
