package io.ssyncd.testkit.differential;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Runs one scenario in both setups, step by step. The plain peers' VIP follows ssyncd's, so that
 * both setups always serve from the same version of the configuration.
 */
sealed class Round permits ActiveRound {
  final Testbed testbed;
  final Members members;
  private final Scenario scenario;
  final Site site;
  final ConfigFiles files;
  final Clients clients;
  private final Bans bans;
  final String markerTable;
  final List<Deployment> deployments;
  private final List<String> history = new ArrayList<>();
  private final long startNanos = System.nanoTime();
  private Members.Holder holder = new Members.Holder(0, 0);
  private int firstHolder;
  private int lastMarker;
  private boolean hasUncommittedDeletions;

  /** Prepares a round. Its number must be unique within the testbed. */
  Round(Testbed testbed, Scenario scenario, int number) {
    this.testbed = testbed;
    this.members = testbed.members;
    this.scenario = scenario;
    this.site = scenario.site();
    this.files = new ConfigFiles(site, "_" + number, testbed.machines, testbed.certificate);
    this.clients = new Clients(testbed, scenario, files);
    this.bans = new Bans(testbed, files, this::serves, clients.comparisons());
    this.markerTable = files.name(ConfigFiles.MARKER_TABLE);
    this.deployments = new ArrayList<>(Collections.nCopies(Testbed.BALANCERS, scenario.initial()));
  }

  List<String> history() {
    return history;
  }

  List<Comparison> comparisons() {
    return clients.comparisons();
  }

  List<Comparison> faults() {
    return comparisons().stream().filter(result -> result.fault().isPresent()).toList();
  }

  /** Stops after the first step with a fault, so that the processes still show its cause. */
  void run() throws IOException {
    startBalancers();
    for (Step step : scenario.steps()) {
      followVip();
      note("lb" + (holder.index() + 1) + (scenario.active() ? " leads: " : " serves: ") + step);
      int compared = comparisons().size();
      execute(step);
      bans.compare();
      long plainFailures =
          comparisons().stream().skip(compared).filter(c -> !c.plainMeetsExpectation()).count();
      if (plainFailures > 0) {
        note("  Plain peers failed " + plainFailures + " requests.");
      }
      if (!faults().isEmpty()) {
        return;
      }
    }
  }

  private void note(String event) {
    history.add("%6d ms  %s".formatted((System.nanoTime() - startNanos) / 1_000_000, event));
  }

  private void startBalancers() throws IOException {
    testbed.machines.recoverAll();
    testbed.machines.publishInDns(
        site.has(Site.Trait.DNS) ? deployments.get(0).machines() : List.of());
    testbed.onBothSetups(
        balancers -> {
          for (Balancer balancer : balancers) {
            balancer.configure(files, scenario.initial());
            // After a cold start of all peers, a resync ends only with its timeout of 5 s.
            if (balancer.isRunning()) {
              balancer.reload();
            } else {
              balancer.restart();
            }
          }
        });
    members.startMissing();
    awaitCurrentServers();
    members.clearTables(table -> !table.endsWith(files.name("@")));
    members.awaitHealthy();
    holder = awaitHolder();
    firstHolder = holder.index();
    awaitPlainPeers();
  }

  Members.Holder awaitHolder() {
    return members.awaitHolder();
  }

  boolean serves(int index) {
    return index == holder.index();
  }

  void onUnplannedElection() {
    clients.forgetUncommitted();
  }

  void execute(Step step) throws IOException {
    if (step instanceof Step.Traffic traffic) {
      Random random = new Random(traffic.seed());
      List<Integer> serving = List.of(holder.index());
      clients.sendReturning(serving, hasBlog(), random);
      clients.logIn(serving, hasBlog(), random);
      if (site.limit() != null) {
        clients.sendLimitedRequests(serving, random, () -> {});
      }
      awaitReplication();
    } else if (step instanceof Step.Reload reload) {
      int index = (holder.index() + reload.offset()) % Testbed.BALANCERS;
      deploy(index, deployments.get(index), reload.restart(), reload.underTraffic());
    } else if (step instanceof Step.Deploy deploy) {
      int index = (firstHolder + deploy.balancer()) % Testbed.BALANCERS;
      deploy(index, deploy.deployment(), deploy.restart(), deploy.underTraffic());
    } else if (step instanceof Step.DnsChange change) {
      testbed.machines.publishInDns(change.deployment().machines());
      awaitCurrentServers();
    } else if (step instanceof Step.Outage outage) {
      testbed.machines.setDown(outage.machine(), outage.down());
      awaitCurrentServers();
    } else if (step instanceof Step.SetEntries set) {
      clients.awaitEndOfHold(holder.index());
      clients.setEntries(List.of(holder.index()), new Random(set.seed()));
      awaitReplication();
    } else if (step instanceof Step.ClearEntries clear) {
      clients.awaitEndOfHold(holder.index());
      clients.clearEntries(balancersToClear(clear.onEveryMember()), new Random(clear.seed()));
      hasUncommittedDeletions = true;
    } else if (step instanceof Step.ClearSessions clear) {
      clients.awaitEndOfHold(holder.index());
      clearSessions(new Random(clear.seed()));
    } else if (step instanceof Step.ChangeBans change) {
      bans.change(serving(), /* hasQuorum= */ true, new Random(change.seed()));
    } else if (step instanceof Step.Flood flood) {
      changeBansDuringFlood(new Random(flood.seed()));
    } else if (step instanceof Step.LostQuorum lost) {
      loseQuorum(lost);
    } else if (step instanceof Step.Handover handover) {
      handOver((holder.index() + handover.offset()) % Testbed.BALANCERS);
    } else if (step instanceof Step.Crash crash) {
      crash(crash.wholeHost());
    } else {
      boot();
    }
  }

  /** Returns the balancers that receive new clients and the operator's commands. */
  private List<Integer> serving() {
    return members.running().stream().filter(this::serves).toList();
  }

  private void changeBansDuringFlood(Random random) throws IOException {
    List<Integer> serving = serving();
    int source = serving.get(random.nextInt(serving.size()));
    bans.flood(source);
    Future<Boolean> flood =
        testbed.submit(
            () -> {
              bans.flood(source);
              return true;
            });
    try {
      bans.change(serving, /* hasQuorum= */ true, random);
    } finally {
      Testbed.join(flood);
    }
  }

  private void loseQuorum(Step.LostQuorum step) throws IOException {
    members.awaitAllJoined();
    awaitEverythingCommitted();
    members.breakQuorum((holder.index() + step.offset()) % Testbed.BALANCERS, step.kill());
    List<String> markers;
    try {
      markers = serveWithoutQuorum(new Random(step.seed()));
    } finally {
      members.restoreQuorum();
    }
    members.awaitAllJoined();
    holder = awaitHolder();
    if (faults().isEmpty()) {
      for (int i = 0; i < Testbed.BALANCERS; i++) {
        int index = i;
        Polling.until(
            "the commit of the entries that were created without a quorum",
            () -> members.hasCommitted(index, markerTable, markers));
      }
      awaitMarkersCommitted();
    }
  }

  /** Returns markers that were set after the logins. */
  private List<String> serveWithoutQuorum(Random random) throws IOException {
    if (!scenario.active()) {
      // Only then does keepalived give the VIP to a balancer that is not the leader.
      members.awaitNoLeader();
    }
    List<Integer> reachable = members.running();
    List<Integer> sources = serving().isEmpty() ? reachable.subList(0, 1) : serving();
    List<String> markers = new ArrayList<>();
    for (int source : sources) {
      // Balancers fill a template's slots in different orders, so a name is not one machine.
      List<Integer> arrived =
          site.has(Site.Trait.DNS) ? List.of() : clients.logInNew(source, random);
      awaitPlainPeers(source);
      for (int pass = 0; pass < 2; pass++) {
        String marker = setMarker(testbed.ssyncd.get(source));
        markers.add(marker);
        for (int target : reachable) {
          Polling.allowSharing(() -> testbed.ssyncd.get(target).hasEntry(markerTable, marker));
        }
      }
      reachable.forEach(target -> clients.sendReturning(target, arrived));
    }
    bans.change(sources, /* hasQuorum= */ false, random);
    return markers;
  }

  private boolean hasBlog() {
    return deployments.get(holder.index()).hasBlog();
  }

  /** Returns whether the leader is unchanged. An overloaded host can cause an election. */
  private boolean followVip() {
    Members.Holder current = awaitHolder();
    if (current.equals(holder)) {
      return true;
    }
    note("Unplanned election: " + current);
    onUnplannedElection();
    holder = current;
    return false;
  }

  private void deploy(int index, Deployment next, boolean restart, boolean underTraffic)
      throws IOException {
    Deployment previous = deployments.set(index, next);
    if (index == holder.index() && (restart || next.tableSize() < previous.tableSize())) {
      awaitEverythingCommitted();
    }
    if (restart) {
      bans.beforeRestart();
    }
    Clients.Disruption disruption =
        balancer -> {
          balancer.configure(files, next);
          if (restart) {
            balancer.restart();
          } else {
            balancer.reload();
          }
        };
    if (underTraffic && serves(index)) {
      Set<Integer> stableMachines =
          previous.machines().stream()
              .filter(machine -> next.machines().contains(machine))
              .filter(machine -> !testbed.machines.isDown(machine))
              .collect(Collectors.toSet());
      clients.visitDuring(index, previous.hasBlog() && next.hasBlog(), stableMachines, disruption);
    } else {
      testbed.onBothSetups(balancers -> disruption.run(balancers.get(index)));
    }
    awaitCurrentServers();
    awaitPlainPeers();
  }

  /** Plain peers do not replicate deletions, so their operator clears every balancer. */
  private List<Balancer> balancersToClear(boolean onEveryMember) {
    List<Balancer> balancers = new ArrayList<>(testbed.plain);
    balancers.addAll(onEveryMember ? testbed.ssyncd : List.of(testbed.ssyncd.get(holder.index())));
    return balancers;
  }

  List<String> stickyTables(Balancer balancer) throws IOException {
    Site.Limit limit = site.limit();
    return balancer.tables().stream()
        .filter(table -> !table.equals(markerTable) && !table.startsWith(Bans.TABLE_PREFIX))
        .filter(table -> limit == null || !table.equals(files.name(limit.table())))
        .toList();
  }

  private void clearSessions(Random random) throws IOException {
    for (Balancer balancer : balancersToClear(false)) {
      for (String table : stickyTables(balancer)) {
        balancer.run("clear table " + table);
      }
    }
    clients.forgetSessions();
    clients.logIn(List.of(holder.index()), hasBlog(), random);
    awaitReplication();
  }

  /** ssyncd may refuse a successor whose servers or tables differ. Otherwise it must accept. */
  private void handOver(int successor) throws IOException {
    members.awaitAllJoined();
    boolean mayRefuse =
        Set.copyOf(deployments).size() > 1
            || !Set.copyOf(testbed.ssyncd.get(successor).servers())
                .equals(Set.copyOf(testbed.ssyncd.get(holder.index()).servers()));
    AtomicBoolean accepted = new AtomicBoolean();
    Polling.until(
        "a handover to lb" + (successor + 1) + ", which has the leader's configuration",
        () -> {
          accepted.set(members.tryHandOverTo(successor));
          return accepted.get() || mayRefuse;
        });
    if (accepted.get()) {
      holder = new Members.Holder(successor, holder.term() + 1);
    } else {
      note("ssyncd refused the handover.");
    }
  }

  private void crash(boolean wholeHost) throws IOException {
    members.awaitAllJoined();
    awaitEverythingCommitted();
    if (wholeHost) {
      bans.beforeRestart();
    }
    members.kill(holder.index());
    if (wholeHost) {
      testbed.onBothSetups(balancers -> balancers.get(holder.index()).close());
    }
    holder = awaitHolder();
  }

  private void boot() throws IOException {
    testbed.onBothSetups(
        balancers -> {
          for (Balancer balancer : balancers) {
            if (!balancer.isRunning()) {
              balancer.restart();
            }
          }
        });
    members.startMissing();
    awaitCurrentServers();
    awaitPlainPeers();
    // Without its daemon, a reloaded HAProxy would hold clients until the hold's limit.
    members.awaitAllJoined();
  }

  void awaitCurrentServers() throws IOException {
    boolean usesDns = site.has(Site.Trait.DNS);
    String dnsBackend = usesDns ? files.name(site.routes().get(0).backend()) : "";
    for (Balancer balancer : testbed.runningBalancers()) {
      balancer.awaitCurrentServers(testbed.machines, dnsBackend);
    }
    for (int i = 0; usesDns && i < Testbed.BALANCERS; i++) {
      Balancer plain = testbed.plain.get(i);
      if (plain.isRunning() && !plain.servers().equals(testbed.ssyncd.get(i).servers())) {
        throw new IllegalStateException("DNS filled the slots of lb" + (i + 1) + " differently.");
      }
    }
  }

  String nextMarker() {
    return Integer.toString(++lastMarker);
  }

  private String setMarker(Balancer balancer) throws IOException {
    String key = nextMarker();
    balancer.run("set table " + markerTable + " key " + key + " data.gpt0 1");
    return key;
  }

  private void awaitReplication() throws IOException {
    awaitPlainPeers();
    awaitMarkersCommitted();
    followVip();
    clients.onLoginsCommitted();
  }

  /**
   * HAProxy sends the updates of its tables in turns, so one marker can overtake earlier changes. A
   * second marker, set after the first has arrived, cannot.
   */
  void awaitPlainPeers() throws IOException {
    awaitPlainPeers(holder.index());
  }

  private void awaitPlainPeers(int source) throws IOException {
    for (Balancer peer : testbed.plain) {
      Polling.until(
          "the resync of the plain peer " + peer.address(),
          () -> !peer.isRunning() || peer.hasFinishedResync());
    }
    for (int i = 0; i < 2; i++) {
      String key = setMarker(testbed.plain.get(source));
      for (Balancer peer : testbed.plain) {
        Polling.until(
            "marker " + key + " on the plain peer " + peer.address(),
            () -> !peer.isRunning() || peer.hasEntry(markerTable, key));
      }
    }
  }

  /** Uses two markers for the same reason as {@link #awaitPlainPeers}, and returns the second. */
  private String awaitMarkersCommitted() throws IOException {
    String key = "";
    for (int committed = 0; committed < 2; ) {
      String marker = setMarker(testbed.ssyncd.get(holder.index()));
      key = marker;
      boolean sameLeader =
          awaitOnLeader(
              "the commit of marker " + marker,
              () -> members.hasCommitted(holder.index(), markerTable, marker));
      committed += sameLeader ? 1 : 0;
    }
    return key;
  }

  /** Returns false if an election ended the wait. */
  private boolean awaitOnLeader(String description, BooleanSupplier condition) {
    Members.Holder before = holder;
    Polling.until(description, () -> condition.getAsBoolean() || !followVip());
    return holder.equals(before);
  }

  /**
   * Waits until no change is too new to survive the loss of the leader's HAProxy. ssyncd collects
   * counters for a second, and finds deletions only in its periodic read.
   */
  void awaitEverythingCommitted() throws IOException {
    String marker = awaitMarkersCommitted();
    if (hasUncommittedDeletions) {
      testbed.ssyncd.get(holder.index()).clearEntry(markerTable, marker);
      awaitOnLeader(
          "the deletion of marker " + marker,
          () -> !members.hasCommitted(holder.index(), markerTable, marker));
      hasUncommittedDeletions = false;
    }
    awaitOnLeader(
        "the end of deferred counters", () -> !members.hasDeferredCounters(holder.index()));
    awaitMarkersCommitted();
    followVip();
    clients.onEverythingCommitted();
  }
}
