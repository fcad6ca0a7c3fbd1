package io.ssyncd.system.routines;

import static io.ssyncd.system.routines.Sites.ALL;
import static io.ssyncd.system.routines.Sites.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.DaemonCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** Runs one script on both sites, step by step, and fails at the first forbidden difference. */
final class Round {
  /** The time for stick tables to become equal, with room for load. */
  private static final Duration TABLE_TIMEOUT = Duration.ofSeconds(30);

  /** The guide's half second for a DNS slot, with room for load. */
  private static final Duration SLOT_TIMEOUT = Duration.ofSeconds(3);

  /** Covers ssyncd's comparison of the overrides with HAProxy, which must write nothing. */
  private static final Duration FINAL_WATCH = Duration.ofSeconds(2);

  /** Covers two periodic reads of small tables, either of which could restore a cleared entry. */
  static final Duration PERIODIC_READS = Duration.ofSeconds(5);

  private static final Pattern SUCCESS =
      Pattern.compile(
          "|New server registered\\.|Server deleted\\.|(IP changed|no need to change).*");

  /** The responses that an election explains. */
  private static final Pattern REFUSED =
      Pattern.compile("ssyncd: .*refused, because this member has no quorum");

  private static final Pattern REFUSED_OR_UNKNOWN =
      Pattern.compile("ssyncd: .*(is unknown|has no quorum)");

  /** The commands whose repetition would change the result. */
  private static final Pattern UNREPEATABLE = Pattern.compile("(add|del|commit) .*");

  /** Changes nothing that clients use. Each kind of override has its own writer. */
  private static final List<String> BARRIER =
      List.of("enable server barrier/unused", "set map $BARRIER unused 1");

  private static final int NO_BALANCER = -1;

  interface BalancerAction {
    void run(Balancer balancer) throws IOException;
  }

  private final Sites sites;
  private final Script script;

  /** The allowances that this round has needed. */
  final Set<Allowance> used = EnumSet.noneOf(Allowance.class);

  private final List<String> history = new ArrayList<>();
  private final long startNanos = System.nanoTime();

  /** What each plain balancer's clients got after the last step. */
  private List<Set<String>> plain = List.of();

  /** The plain site's samples since the last time that all balancers had to match it. */
  private final Set<Set<String>> recent = new HashSet<>();

  /** The balancers whose files have changed since their last reload. */
  private final Set<Integer> edited = new HashSet<>();

  private List<String> dnsAddresses = List.of();
  private boolean started;
  private boolean wasDisturbed;
  private Disturbance disturbance = Disturbance.NONE;
  private int victim;

  /** The victim, from its disturbance until it is known to have caught up. */
  private int lagging = NO_BALANCER;

  /** The disturbance that was in force at any time since the last checkpoint. */
  private Disturbance recentDisturbance = Disturbance.NONE;

  Round(Sites sites, Script script) {
    this.sites = sites;
    this.script = script;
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
    awaitWholeCluster();
    compare();
    watchClients(FINAL_WATCH);
  }

  /** Prepares the sites for the next round, also after a failure. */
  void cleanUp() throws IOException, InterruptedException {
    awaitWholeCluster();
    sites.resetOverrides();
  }

  String history() {
    return String.join("\n", history);
  }

  private void note(String event) {
    history.add(
        String.format(Locale.ROOT, "%5.1f s  %s", (System.nanoTime() - startNanos) / 1e9, event));
  }

  void start(String backend, String rules, String servers, String list)
      throws IOException, InterruptedException {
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
    awaitBarrier();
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

  void edit(int lb, BalancerAction action) throws IOException {
    edited.add(lb);
    onBoth(lb, action);
  }

  void send(int lb, String command) throws IOException {
    if (script.way == Way.OWN_SOCKETS) {
      sendToOwnSockets(lb, command);
    } else {
      sendToClusterSocket(lb == lagging ? (lb + 1) % ALL.size() : lb, command);
    }
    samplePlainSite();
    checkClients();
  }

  void sendToOwnSockets(int lb, String command) throws IOException {
    sendToPlainSite(lb, command);
    requireSuccess(sites.replicated.get(lb).send(command));
  }

  private void sendToClusterSocket(int lb, String command) throws IOException {
    for (int each : ALL) {
      sendToPlainSite(each, command);
    }
    Pattern retried = REFUSED_OR_UNKNOWN;
    if (UNREPEATABLE.matcher(command).matches()) {
      if (wasDisturbed) {
        // This command outlasts the election instead.
        var unused = sendWithRetries(lb, BARRIER.get(0), REFUSED_OR_UNKNOWN);
      }
      retried = REFUSED;
    }
    String response = sendWithRetries(lb, command, retried);
    requireSuccess(
        lagging == NO_BALANCER
            ? response
            : response
                .replaceFirst("(?m)^ssyncd: .*" + name(lagging) + " has not (applied|run) .*", "")
                .strip());
  }

  private String sendWithRetries(int lb, String command, Pattern retried) {
    return polling("a quorum on " + name(lb))
        .until(
            () -> sites.replicated.get(lb).sendToCluster(command),
            response -> !wasDisturbed || !retried.matcher(response).find());
  }

  private void sendToPlainSite(int lb, String command) throws IOException {
    assertThat(sites.plain.get(lb).send(command)).as("the plain site's response").matches(SUCCESS);
  }

  private static void requireSuccess(String response) {
    if (!SUCCESS.matcher(response).matches()) {
      throw new AssertionError("The command failed only with ssyncd: " + response);
    }
  }

  /** Does not wait for the end of the hold, so that the next command can race with the daemon. */
  void reload(int lb) throws IOException, InterruptedException {
    sites.replicated.get(lb).reload();
    onNewProcess(lb);
  }

  /** Follows a checkpoint. Even the new process's first clients must notice nothing. */
  void replaceProcess(int lb, boolean kill) throws IOException, InterruptedException {
    if (lb == lagging) {
      // The guide lists what a new process lacks without a daemon, above all before HAProxy 2.8.
      awaitWholeCluster();
    }
    note(name(lb) + (kill ? ": kill and start HAProxy" : ": reload"));
    Balancer balancer = sites.replicated.get(lb);
    if (kill) {
      balancer.haproxy.close();
      balancer.haproxy.start();
    } else {
      balancer.reload();
    }
    onNewProcess(lb);
    samplePlainSite();
    checkClients();
  }

  /**
   * Lets the plain site follow a new process. A routine's edits replace all its earlier commands,
   * so the plain site may then forget those.
   */
  private void onNewProcess(int lb) throws IOException, InterruptedException {
    if (edited.remove(lb) || script.way == Way.OWN_SOCKETS) {
      sites.plain.get(lb).reload();
      awaitDns();
      return;
    }
    used.add(Allowance.SURVIVES_RELOAD);
    awaitDns();
    if (script.usesDnsSlots()) {
      if (lb == lagging) {
        awaitWholeCluster();
      }
      if (!differences(List.of(lb), plain).isEmpty()) {
        used.add(Allowance.SLOT_FOLLOWS_DNS);
        awaitEqual(List.of(lb), plain, SLOT_TIMEOUT);
      }
    }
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
    lagging = lb;
    wasDisturbed = true;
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
    if (lagging != NO_BALANCER) {
      awaitBarrier();
      lagging = NO_BALANCER;
    }
  }

  /**
   * Returns once all daemons have applied the log. A response names each one that has not. After a
   * partition, each side needs its own probe to find the other one reachable.
   */
  private void awaitBarrier() {
    for (int lb : List.of((victim + 1) % ALL.size(), victim)) {
      for (String command : BARRIER) {
        polling("all balancers to apply a command")
            // A starting daemon opens its cluster socket last.
            .ignoreExceptionsInstanceOf(SocketException.class)
            .until(() -> sites.replicated.get(lb).sendToCluster(command), String::isEmpty);
      }
    }
  }

  void compare() throws IOException, InterruptedException {
    checkpoint(plain);
  }

  void compareSummedWith(int lb) throws IOException, InterruptedException {
    repair();
    checkpoint(Collections.nCopies(ALL.size(), plain.get(lb)));
    used.add(Allowance.QUOTA_IS_SUMMED);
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
    boolean ownSockets = script.way == Way.OWN_SOCKETS;
    awaitWholeCluster();
    if (ownSockets && recentDisturbance != Disturbance.NONE) {
      watchClients(PERIODIC_READS);
      if (sites.storesBan(victim, flag, clients)) {
        note("repeat the unban");
        used.add(Allowance.BAN_RESTORED_IN_DOUBT);
        for (int lb : script.balancers) {
          send(lb, command);
        }
      }
    } else if (recentDisturbance != Disturbance.NONE) {
      awaitEqual(List.of(victim), plain, TABLE_TIMEOUT);
    }
    List<Integer> strict = ownSockets ? sites.servingBalancers() : ALL;
    for (int lb : ALL) {
      poll(
          "the unban in the replica of " + name(lb),
          () -> {
            boolean anyDiffers = !differences(ALL, plain).isEmpty();
            awaitEqual(strict, plain, Duration.ZERO);
            if (anyDiffers) {
              used.add(Allowance.STANDBY_RESTORES_BAN);
            }
            return !sites.storesBan(lb, flag, clients);
          });
    }
  }

  private void checkpoint(List<Set<String>> expected) throws IOException, InterruptedException {
    if (disturbance == Disturbance.NONE) {
      awaitWholeCluster();
    }
    checkClients();
    List<Integer> current = ALL.stream().filter(lb -> !missesCommands(lb)).toList();
    if (script.usesTables()) {
      awaitEqual(current, expected, TABLE_TIMEOUT);
    }
    recentDisturbance = disturbance;
    if (current.equals(ALL)) {
      recent.clear();
    }
    recent.addAll(expected);
  }

  private boolean missesCommands(int lb) {
    return script.way == Way.CLUSTER_SOCKET && lb == lagging;
  }

  private List<Integer> connectedBalancers() {
    return ALL.stream().filter(lb -> lb != lagging).toList();
  }

  void watchClients(Duration duration) {
    long end = System.nanoTime() + duration.toNanos();
    poll(
        "the end of a pause",
        () -> {
          checkClients();
          return System.nanoTime() - end > 0;
        });
  }

  /** Requires at once what the plain site's clients get, unless an allowance applies. */
  private void checkClients() throws IOException {
    for (int lb : ALL) {
      Set<String> actual = sample(lb);
      if (actual.equals(plain.get(lb))) {
        continue;
      }
      if (!(missesCommands(lb) || script.usesTables()) || !isRecent(actual)) {
        throw new AssertionError("The sites differ." + describe(lb, plain.get(lb), actual));
      }
      used.add(missesCommands(lb) ? Allowance.APPLIES_ON_RETURN : Allowance.ENTRY_IN_TRANSIT);
    }
  }

  /**
   * Returns whether the plain site has recently given each response, and omitted each other one.
   */
  private boolean isRecent(Set<String> actual) {
    Set<String> sometimes = new HashSet<>();
    recent.forEach(sometimes::addAll);
    Set<String> always = new HashSet<>(sometimes);
    recent.forEach(always::retainAll);
    return sometimes.containsAll(actual) && actual.containsAll(always);
  }

  private void awaitEqual(List<Integer> balancers, List<Set<String>> expected, Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    poll(
        "equal responses",
        () -> {
          String differences = differences(balancers, expected);
          if (!differences.isEmpty() && System.nanoTime() - deadline > 0) {
            throw new AssertionError("The sites still differ." + differences);
          }
          if (script.usesTables()) {
            checkClients();
          }
          return differences.isEmpty();
        });
  }

  private String differences(List<Integer> balancers, List<Set<String>> expected)
      throws IOException {
    StringBuilder text = new StringBuilder();
    for (int lb : balancers) {
      Set<String> actual = sample(lb);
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

  private Set<String> sample(int lb) throws IOException {
    Balancer balancer = sites.replicated.get(lb);
    if (lb != lagging) {
      // On a busy host, the hold's time limit could release the clients too early.
      balancer.haproxy.awaitEndOfHold();
    }
    return balancer.sample(script.paths);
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
    polling(subject).until(condition);
  }

  private static ConditionFactory polling(String subject) {
    return Awaitility.await(subject)
        .atMost(DaemonCluster.TIMEOUT)
        .pollInSameThread()
        .dontCatchUncaughtExceptions()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(100));
  }
}
