package io.ssyncd.testkit.site;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.mishap.ConditionPoller;
import io.ssyncd.testkit.site.Scenario.DaemonFault;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The program behind {@code scripts/peers-drill --upstream}, which documents its arguments and exit
 * codes. Plain peers have no daemon that could fail, so the expected losses are zero, and no second
 * site runs.
 */
public final class UpstreamDrill {
  private static final int FAILED = 1;
  private static final int USAGE = 64;
  private static final int UNAVAILABLE = 69;

  /** About five seconds of traffic, which is longer than any withdrawal takes. */
  private static final int WHILE = 600;

  /** The wait of an unfilled HAProxy, and the upstream balancer's checks on a busy host. */
  private static final Duration MAX_EMPTY_WAIT = Duration.ofSeconds(70);

  /** Lets only the upstream balancer reach the health check. */
  private static final String BLOCK_RANKS =
      """
      nft 'add table ip ranks
        add chain ip ranks input { type filter hook input priority 0; }
        add rule ip ranks input ip saddr != %s tcp dport 8404 drop'
      """
          .formatted(UpstreamSite.ADDRESS);

  /** The documented losses of a scenario. Each includes the previous ones. */
  private enum Loss {
    NONE,
    NEW_CLIENTS_MOVE,
    EVERYTHING
  }

  private enum Case {
    ROLLING_RESTART(Loss.NONE),
    PROXY_STARTS_FIRST(Loss.NONE),
    PROXIES_RELOAD(Loss.NONE),
    PROXIES_RELOAD_DURING_RESTART(Loss.NONE),
    MAINTENANCE_WITHOUT_DAEMON(Loss.NONE),
    DAEMON_DIES_WHILE_STOPPING(Loss.NEW_CLIENTS_MOVE),
    RANKS_ARE_FIREWALLED(Loss.NEW_CLIENTS_MOVE),
    ONE_DAEMON_DIES(Loss.NEW_CLIENTS_MOVE),
    ALL_DAEMONS_STOP(Loss.NEW_CLIENTS_MOVE),
    ALL_DAEMONS_DIE(Loss.NEW_CLIENTS_MOVE),
    ALL_DAEMONS_HANG(Loss.NEW_CLIENTS_MOVE),
    DAEMONS_STOP_IN_TURN(Loss.NEW_CLIENTS_MOVE),
    ALL_START_WITHOUT_DAEMONS(Loss.EVERYTHING);

    final Loss loss;

    Case(Loss loss) {
      this.loss = loss;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  private final UpstreamSite site;
  private final Consumer<String> log;
  private final List<String> problems = new ArrayList<>();
  private long longestStopMs;

  private UpstreamDrill(UpstreamSite site, Consumer<String> log) {
    this.site = site;
    this.log = log;
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    List<Case> cases = List.of(Case.values());
    UnpackedDistribution earlier = null;
    try {
      for (Iterator<String> words = List.of(args).iterator(); words.hasNext(); ) {
        String word = words.next();
        if (word.equals("list")) {
          cases.forEach(System.out::println);
          return;
        } else if (word.equals("--only") && words.hasNext()) {
          cases = Stream.of(words.next().split(",", -1)).map(UpstreamDrill::parse).toList();
        } else if (word.equals("--from") && words.hasNext()) {
          earlier = UnpackedDistribution.fromDirectory(Path.of(words.next()));
        } else {
          throw new IllegalArgumentException(
              "With --upstream, the option " + word + " is unknown or lacks its value.");
        }
      }
    } catch (IllegalArgumentException | IllegalStateException e) {
      System.err.println("peers-drill: " + e.getMessage());
      System.exit(USAGE);
    }
    if (!NetworkNamespace.isRunningAsRoot() || !HaproxyProcess.isInstalled()) {
      System.err.println("peers-drill: NOT RUN: It needs root and " + HaproxyProcess.PROGRAM + ".");
      System.exit(UNAVAILABLE);
    }
    System.exit(run(cases, earlier) ? 0 : FAILED);
  }

  private static Case parse(String name) {
    return Stream.of(Case.values())
        .filter(each -> each.toString().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("There is no scenario " + name + "."));
  }

  private static boolean run(List<Case> cases, @Nullable UnpackedDistribution earlier)
      throws IOException, InterruptedException {
    UnpackedDistribution tested = UnpackedDistribution.currentBuild();
    Path directory = Files.createTempDirectory("ssyncd-upstream");
    System.out.printf("peers-drill: distribution %s, logs in %s%n", tested.home(), directory);
    boolean passed = true;
    try (PrintStream file =
        new PrintStream(directory.resolve("timeline.txt").toFile(), StandardCharsets.UTF_8)) {
      Consumer<String> log =
          text -> file.printf(Locale.ROOT, "%1$tT.%1$tL %2$s%n", System.currentTimeMillis(), text);
      try (UpstreamSite site =
          new UpstreamSite(directory, earlier == null ? tested : earlier, log)) {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> Tasks.start(site::close).join()));
        site.start();
        site.repair();
        UpstreamDrill drill = new UpstreamDrill(site, log);
        if (earlier != null) {
          passed = drill.check("upgrade", Loss.NONE, () -> drill.upgrade(tested));
          passed &=
              drill.check(
                  "earlier-haproxy-files",
                  Loss.NEW_CLIENTS_MOVE,
                  () -> drill.useEarlierHaproxyFiles(earlier, tested));
        }
        for (Case each : cases) {
          passed &= drill.check(each.toString(), each.loss, () -> drill.play(each));
        }
      }
    }
    if (passed) {
      ExternalCommand.run(List.of("rm", "-rf", directory.toString())).assertSuccess();
    }
    return passed;
  }

  private boolean check(String name, Loss loss, Tasks.Task scenario)
      throws IOException, InterruptedException {
    log.accept("scenario " + name);
    problems.clear();
    longestStopMs = 0;
    long startMs = Traffic.nowMs();
    site.clients.begin();
    scenario.run();
    site.repair();
    site.clients.awaitRequests(WHILE / 2);
    UpstreamClients.Result result = site.clients.end();
    require(loss != Loss.NONE || result.movedNew() == 0, "New clients moved.");
    require(
        loss != Loss.NONE || result.longestDelayMs() < UpstreamClients.MAX_DELAY_MS,
        "The replication stalled.");
    if (loss != Loss.EVERYTHING) {
      require(result.failed() == 0, "Requests failed.");
      require(result.movedEstablished() == 0, "Established clients moved.");
    }
    System.out.printf(
        "%s %s: %d of %d requests failed, %d new and %d established clients moved, slowest entry %d"
            + " ms, longest stop %d ms, %d s%n",
        problems.isEmpty() ? "ok    " : "FAILED",
        name,
        result.failed(),
        result.requests(),
        result.movedNew(),
        result.movedEstablished(),
        result.longestDelayMs(),
        longestStopMs,
        (Traffic.nowMs() - startMs) / 1000);
    problems.forEach(problem -> System.out.println("  " + problem));
    return problems.isEmpty();
  }

  private void require(boolean condition, String problem) {
    if (!condition) {
      problems.add(problem);
    }
  }

  private void play(Case scenario) throws IOException, InterruptedException {
    Machine first = site.hosts.get(0);
    switch (scenario) {
      case ROLLING_RESTART -> {
        for (Machine host : site.hosts) {
          stopDaemon(host);
          site.repair();
        }
      }
      case PROXY_STARTS_FIRST -> {
        stopDaemon(first);
        first.killProxy();
        first.startProxy();
        requireServing("lb2", "lb3");
      }
      case PROXIES_RELOAD -> {
        site.hosts.forEach(this::reloadProxy);
        requireServing("lb1", "lb2", "lb3");
      }
      case PROXIES_RELOAD_DURING_RESTART -> {
        beginToStopDaemon(first);
        site.hosts.forEach(this::reloadProxy);
        site.awaitWithdrawal(first);
        site.hosts.forEach(this::reloadProxy);
        stopDaemon(first);
        site.hosts.forEach(this::reloadProxy);
        requireServing("lb2", "lb3");
        site.daemon(first).repair();
        site.daemon(first).awaitListening();
        site.hosts.forEach(this::reloadProxy);
      }
      case DAEMON_DIES_WHILE_STOPPING -> {
        beginToStopDaemon(first);
        site.daemon(first).inject(DaemonFault.KILLED, 0);
        site.awaitWithdrawal(first);
        site.clients.awaitRequests(WHILE / 10);
        requireServing("lb2", "lb3");
      }
      case RANKS_ARE_FIREWALLED -> {
        Tasks.forAll(site.hosts, host -> host.shell(BLOCK_RANKS));
        Tasks.forAll(site.hosts, host -> site.daemon(host).inject(DaemonFault.KILLED, 0));
        requireAllToServe();
        Tasks.forAll(site.hosts, host -> host.shell("nft delete table ip ranks"));
      }
      case MAINTENANCE_WITHOUT_DAEMON -> {
        enterMaintenance(first);
        stopDaemon(first);
        requireServing("lb2", "lb3");
        leaveMaintenance(first);
      }
      case ONE_DAEMON_DIES -> {
        site.daemon(first).inject(DaemonFault.KILLED, 0);
        site.clients.awaitRequests(2 * WHILE);
        requireServing("lb2", "lb3");
      }
      case ALL_DAEMONS_STOP -> {
        Tasks.forAll(site.hosts, this::stopDaemon);
        requireAllToServe();
      }
      case ALL_DAEMONS_DIE, ALL_DAEMONS_HANG -> {
        DaemonFault fault =
            scenario == Case.ALL_DAEMONS_DIE ? DaemonFault.KILLED : DaemonFault.HUNG;
        Tasks.forAll(site.hosts, host -> site.daemon(host).inject(fault, 0));
        requireAllToServe();
      }
      case DAEMONS_STOP_IN_TURN -> {
        site.hosts.forEach(this::stopDaemon);
        requireAllToServe();
      }
      case ALL_START_WITHOUT_DAEMONS -> {
        Tasks.forAll(site.hosts, host -> site.daemon(host).inject(DaemonFault.KILLED, 0));
        Tasks.forAll(site.hosts, Machine::killProxy);
        site.awaitWithdrawal(first);
        Tasks.forAll(site.hosts, Machine::startProxy);
        require(
            ConditionPoller.until(MAX_EMPTY_WAIT, () -> site.receivesClients(first)),
            "The site did not return without its daemons.");
        requireAllToServe();
      }
    }
  }

  /** Follows the changelog's upgrade steps. */
  private void upgrade(UnpackedDistribution tested) throws IOException, InterruptedException {
    installHaproxyFiles(tested);
    for (Machine host : site.hosts) {
      enterMaintenance(host);
      stopDaemon(host);
      site.installDaemon(host, tested);
      leaveMaintenance(host);
      site.repair();
    }
  }

  /** The earlier check passes without a daemon, and still follows maintenance mode. */
  private void useEarlierHaproxyFiles(UnpackedDistribution earlier, UnpackedDistribution tested)
      throws IOException, InterruptedException {
    Machine first = site.hosts.get(0);
    installHaproxyFiles(earlier);
    enterMaintenance(first);
    leaveMaintenance(first);
    site.repair();
    stopDaemon(first);
    requireServing("lb1", "lb2", "lb3");
    site.repair();
    installHaproxyFiles(tested);
  }

  private void installHaproxyFiles(UnpackedDistribution release)
      throws IOException, InterruptedException {
    for (Machine host : site.hosts) {
      site.installHaproxyFiles(host, release);
      reloadProxy(host);
      site.clients.awaitRequests(WHILE / 5);
    }
    requireServing("lb1", "lb2", "lb3");
  }

  private void stopDaemon(Machine host) {
    log.accept("stopping the daemon on " + host);
    long startMs = Traffic.nowMs();
    site.daemon(host).inject(DaemonFault.STOPPED, 0);
    synchronized (this) {
      longestStopMs = Math.max(longestStopMs, Traffic.nowMs() - startMs);
    }
  }

  private void beginToStopDaemon(Machine host) throws IOException, InterruptedException {
    log.accept("the daemon begins to stop on " + host);
    site.daemon(host).process().destroy();
    site.clients.awaitRequests(WHILE / 10);
    require(site.daemon(host).process().isAlive(), "The daemon did not wait for its withdrawal.");
  }

  private void reloadProxy(Machine host) {
    log.accept("HAProxy reloads on " + host);
    host.shell("kill -USR2 $(cat /run/haproxy.pid)");
  }

  private void enterMaintenance(Machine host) throws IOException, InterruptedException {
    site.ctl(host, "maintenance", "on").assertSuccess();
    site.awaitWithdrawal(host);
    site.clients.awaitRequests(WHILE / 10);
  }

  private void leaveMaintenance(Machine host) throws IOException, InterruptedException {
    site.daemon(host).repair();
    Site.await(
        host + " leaves maintenance mode",
        () -> site.ctl(host, "maintenance", "off").exitCode() == 0);
  }

  /** A balancer whose daemon failed a moment earlier may be withdrawn briefly. */
  private void requireAllToServe() throws IOException, InterruptedException {
    site.clients.awaitRequests(2 * WHILE);
    requireServing("lb1", "lb2", "lb3");
  }

  private void requireServing(String... balancers) throws IOException, InterruptedException {
    Set<String> serving = site.clients.awaitRequests(WHILE);
    require(
        serving.equals(Set.of(balancers)),
        "The clients reached " + serving + " instead of " + List.of(balancers) + ".");
  }
}
