package io.ssyncd.system.routines;

import static io.ssyncd.system.routines.Sites.ALL;
import static io.ssyncd.system.routines.Sites.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.DaemonCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;

/** Runs one script on both sites, step by step, and fails at the first forbidden difference. */
final class Round {
  /** The sites must be equal after this many exchanges of markers, each of which takes a poll. */
  private static final int MAX_EXCHANGES = 6;

  /** Markers say nothing about stick tables, so those have a time limit, with room for load. */
  private static final Duration TABLE_TIMEOUT = Duration.ofSeconds(30);

  /** Covers two periodic reads of small tables, either of which could restore a cleared entry. */
  static final Duration PERIODIC_READS = Duration.ofSeconds(5);

  private static final Pattern SUCCESS =
      Pattern.compile(
          "|New server registered\\.|Server deleted\\.|(IP changed|no need to change).*");

  interface BalancerAction {
    void run(Balancer balancer) throws IOException;
  }

  private final Sites sites;
  private final Script script;
  private final Consumer<Allowance> onAllowance;
  private final List<String> history = new ArrayList<>();
  private final long startNanos = System.nanoTime();

  /** What each plain balancer's clients got after the last step. */
  private List<Set<String>> plain = List.of();

  /** What each balancer's clients had to get at the last checkpoint. */
  private List<Set<String>> expected = List.of();

  /** The last checkpoint's samples, and all samples of the plain site since. */
  private final Set<Set<String>> recent = new HashSet<>();

  private final Set<String> recentCommands = new HashSet<>();
  private List<String> dnsAddresses = List.of();
  private boolean started;
  private boolean sawChangeInTransit;
  private Disturbance disturbance = Disturbance.NONE;
  private int victim;

  /** The disturbance that was in force at any time since the last checkpoint. */
  private Disturbance recentDisturbance = Disturbance.NONE;

  Round(Sites sites, Script script, Consumer<Allowance> onAllowance) {
    this.sites = sites;
    this.script = script;
    this.onAllowance = onAllowance;
  }

  void run() throws Exception {
    for (Script.Step step : script.steps) {
      if (!step.text().isEmpty()) {
        note(step.text());
      }
      step.action().run(this);
      if (started) {
        samplePlainSite();
      }
    }
    note("the sites must stay as they are");
    for (int i = 0; i < 2; i++) {
      sites.sendMarkers(ALL);
      poll(
          "the markers",
          () -> {
            requireExpected(ALL);
            return sites.haveMarkersArrived(ALL);
          });
    }
    requireExpected(ALL);
  }

  /** Prepares the sites for the next round, also after a failure. */
  void cleanUp() throws IOException, InterruptedException {
    repair();
    sites.resetOverrides();
  }

  String history() {
    return String.join("\n", history);
  }

  private void note(String event) {
    history.add(
        String.format(Locale.ROOT, "%5.1f s  %s", (System.nanoTime() - startNanos) / 1e9, event));
  }

  void start(String backend, String rules, String servers, String list) throws IOException {
    for (int lb : ALL) {
      for (Balancer balancer : sites.pair(lb)) {
        balancer.beginRound(backend);
        balancer.write("$LIST", list);
        balancer.configure(rules, servers);
      }
      sites.replicated.get(lb).haproxy.reload();
      sites.plain.get(lb).haproxy.close();
      sites.plain.get(lb).haproxy.start();
    }
    for (Balancer balancer : sites.replicated) {
      balancer.haproxy.awaitEndOfHold();
      balancer.haproxy.awaitExitOfReplacedWorker();
    }
    started = true;
    awaitDns();
    samplePlainSite();
    assertThat(plain.toString()).as("the plain site's responses").doesNotContain(" 503");
    compare();
  }

  void onBoth(int lb, BalancerAction action) throws IOException {
    for (Balancer balancer : sites.pair(lb)) {
      action.run(balancer);
    }
  }

  void send(int lb, String command) throws IOException {
    assertThat(sites.plain.get(lb).send(command)).as("the plain site's response").matches(SUCCESS);
    String response = sites.replicated.get(lb).send(command);
    boolean repeated = !recentCommands.add(command);
    if (repeated && command.matches("del (acl|map) .*") && response.equals("Key not found.")) {
      onAllowance.accept(Allowance.ALREADY_DELETED);
    } else if (!SUCCESS.matcher(response).matches()) {
      throw new AssertionError("The command failed only with ssyncd: " + response);
    }
  }

  void reload(int lb) throws IOException {
    onBoth(lb, Balancer::reload);
    awaitDns();
  }

  void publishInDns(List<String> addresses) throws IOException {
    List<InetAddress> parsed = new ArrayList<>();
    for (String address : addresses) {
      parsed.add(InetAddress.getByName(address));
    }
    sites.nameServer.setAddresses(parsed);
    dnsAddresses = addresses;
    awaitDns();
  }

  private void awaitDns() throws IOException {
    if (started && !dnsAddresses.isEmpty()) {
      for (int lb : ALL) {
        onBoth(
            lb,
            each ->
                poll(
                    "DNS on " + name(lb),
                    () -> each.serversByAddress().keySet().containsAll(dnsAddresses)));
      }
    }
  }

  void disturb(int lb, Disturbance kind) throws IOException, InterruptedException {
    disturbance = kind;
    recentDisturbance = kind;
    victim = lb;
    switch (kind) {
      case STOP_DAEMON -> sites.daemon(lb).stop();
      case KILL_DAEMON -> sites.daemon(lb).kill();
      case PARTITION -> sites.setIsolated(lb, true);
      case NONE -> {}
    }
  }

  /** Ends the disturbance, if there is one, and does not wait for the daemon. */
  void repair() throws IOException, InterruptedException {
    if (disturbance == Disturbance.PARTITION) {
      note(name(victim) + ": the partition ends");
      sites.setIsolated(victim, false);
    } else if (disturbance != Disturbance.NONE) {
      note(name(victim) + ": the daemon starts");
      sites.daemon(victim).start();
    }
    disturbance = Disturbance.NONE;
  }

  void awaitWholeCluster() throws IOException, InterruptedException {
    repair();
    exchangeMarkers();
    sites.daemons.awaitLeader();
  }

  /** Follows a checkpoint. Even the new process's first clients must notice nothing. */
  void replaceProcess(int lb, boolean kill) throws IOException, InterruptedException {
    if (!connectedBalancers().contains(lb)) {
      awaitWholeCluster();
    }
    note(name(lb) + (kill ? ": kill and start HAProxy" : ": reload") + ", only with ssyncd");
    Balancer balancer = sites.replicated.get(lb);
    if (kill) {
      balancer.haproxy.close();
      balancer.haproxy.start();
    } else {
      balancer.reload();
    }
    // On a busy host, the hold's time limit could release the clients too early.
    balancer.haproxy.awaitEndOfHold();
    requireExpected(ALL);
    onAllowance.accept(Allowance.SURVIVES_RELOAD);
  }

  void compare() throws IOException {
    checkpoint(plain);
  }

  /** Compares the balancers that a script has finished, while it has yet to visit the others. */
  void compareOnly(List<Integer> balancers) throws IOException {
    expected = plain;
    awaitExpected(balancers);
  }

  void compareAllWith(int lb, Allowance allowance) throws IOException, InterruptedException {
    repair();
    checkpoint(Collections.nCopies(ALL.size(), plain.get(lb)));
    countIfDifferent(allowance);
  }

  void reloadAndCompareWithBefore() throws IOException, InterruptedException {
    awaitWholeCluster();
    for (int lb : ALL) {
      reload(lb);
      sites.replicated.get(lb).haproxy.awaitEndOfHold();
      requireExpected(ALL);
    }
    samplePlainSite();
    checkpoint(expected);
    countIfDifferent(Allowance.SURVIVES_RELOAD);
  }

  void awaitStoredBan(String flag, String client) {
    for (int lb : connectedBalancers()) {
      poll(
          "the ban in the replica of " + name(lb),
          () -> sites.storesBan(lb, flag, List.of(client)));
    }
  }

  /** Follows an unban on every balancer, which must hold until no daemon could restore the ban. */
  void awaitUnban(String flag, List<String> clients, String command)
      throws IOException, InterruptedException {
    if (recentDisturbance != Disturbance.NONE) {
      awaitWholeCluster();
      watchClients(PERIODIC_READS);
      if (sites.storesBan(victim, flag, clients)) {
        note("repeat the unban");
        onAllowance.accept(Allowance.BAN_RESTORED_IN_DOUBT);
        for (int lb : script.balancers) {
          send(lb, command);
        }
      }
    }
    expected = plain;
    List<Integer> serving = sites.servingBalancers();
    Set<Allowance> used = EnumSet.noneOf(Allowance.class);
    for (int lb : ALL) {
      poll(
          "the unban in the replica of " + name(lb),
          () -> {
            boolean anyDiffers = !differences(ALL).isEmpty();
            requireExpected(serving);
            if (anyDiffers) {
              used.add(Allowance.STANDBY_RESTORES_BAN);
            }
            return !sites.storesBan(lb, flag, clients);
          });
    }
    used.forEach(onAllowance);
  }

  private void countIfDifferent(Allowance allowance) {
    if (!expected.equals(plain)) {
      onAllowance.accept(allowance);
    }
  }

  private void checkpoint(List<Set<String>> samples) throws IOException {
    expected = samples;
    awaitExpected(ALL);
    if (sawChangeInTransit) {
      onAllowance.accept(Allowance.CHANGE_IN_TRANSIT);
    }
    sawChangeInTransit = false;
    recentCommands.clear();
    recentDisturbance = disturbance;
    recent.clear();
    recent.addAll(expected);
  }

  private void awaitExpected(List<Integer> balancers) throws IOException {
    boolean usesTables = script.rules.stream().anyMatch(rule -> rule.contains("table_"));
    long deadline = System.nanoTime() + (usesTables ? TABLE_TIMEOUT.toNanos() : 0);
    for (int exchanges = 1; ; exchanges++) {
      exchangeMarkers();
      String differences = differences(balancers);
      if (differences.isEmpty()) {
        return;
      }
      if (exchanges >= MAX_EXCHANGES && System.nanoTime() - deadline > 0) {
        throw new AssertionError("The sites differ at a checkpoint." + differences);
      }
    }
  }

  private void requireExpected(List<Integer> balancers) throws IOException {
    String differences = differences(balancers);
    if (!differences.isEmpty()) {
      throw new AssertionError("The sites were equal, and differ again." + differences);
    }
  }

  private String differences(List<Integer> balancers) throws IOException {
    StringBuilder text = new StringBuilder();
    for (int lb : balancers) {
      Set<String> actual = sites.replicated.get(lb).sample(script.paths);
      if (!actual.equals(expected.get(lb))) {
        text.append(describe(lb, expected.get(lb), actual));
      }
    }
    return text.toString();
  }

  private static String describe(int lb, Set<String> wanted, Set<String> actual) {
    return "\n  %s: only without ssyncd %s, only with ssyncd %s"
        .formatted(
            name(lb),
            wanted.stream().filter(each -> !actual.contains(each)).toList(),
            actual.stream().filter(each -> !wanted.contains(each)).toList());
  }

  private List<Integer> connectedBalancers() {
    return ALL.stream().filter(lb -> disturbance == Disturbance.NONE || lb != victim).toList();
  }

  private void exchangeMarkers() throws IOException {
    List<Integer> connected = connectedBalancers();
    sites.sendMarkers(connected);
    poll(
        "the markers",
        () -> {
          requireRecentResponses();
          return sites.haveMarkersArrived(connected);
        });
  }

  void watchClients(Duration duration) {
    long end = System.nanoTime() + duration.toNanos();
    poll(
        "the end of a pause",
        () -> {
          requireRecentResponses();
          return System.nanoTime() - end > 0;
        });
  }

  /** Applies {@link Allowance#CHANGE_IN_TRANSIT}, so that even a brief outage fails the round. */
  private void requireRecentResponses() throws IOException {
    Set<String> sometimes = new HashSet<>();
    recent.forEach(sometimes::addAll);
    Set<String> always = new HashSet<>(sometimes);
    recent.forEach(always::retainAll);
    for (int lb : ALL) {
      Set<String> actual = sites.replicated.get(lb).sample(script.paths);
      if (!sometimes.containsAll(actual) || !actual.containsAll(always)) {
        throw new AssertionError(
            "No plain balancer has responded like this since the last checkpoint."
                + describe(lb, plain.get(lb), actual));
      }
      sawChangeInTransit |= !actual.equals(plain.get(lb));
    }
  }

  private void samplePlainSite() throws IOException {
    List<Set<String>> samples = new ArrayList<>();
    for (Balancer balancer : sites.plain) {
      samples.add(balancer.sample(script.paths));
    }
    plain = samples;
    recent.addAll(samples);
  }

  private static void poll(String subject, Callable<Boolean> condition) {
    Awaitility.await(subject)
        .atMost(DaemonCluster.TIMEOUT)
        .pollInSameThread()
        .dontCatchUncaughtExceptions()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(100))
        .until(condition);
  }
}
