package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.HaproxyExample.replace;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.node.peer.ServingRank;
import io.ssyncd.system.haproxy.ActiveGuideSite.Response;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how the example's health check compares ranks, with three real HAProxys. HTTP servers play
 * the daemons, so that the test controls each report.
 */
@Tag("haproxy")
@Timeout(120)
class ReadyCheckTest {
  private static final Path EXAMPLES = Path.of("..", "deploy", "examples");
  private static final long PID = ProcessHandle.current().pid();

  /** Replaces the script's waits of 30 s and 60 s. */
  private static final Duration LONG_WAIT = Duration.ofSeconds(8);

  private static final Duration WHILE = Duration.ofSeconds(3);

  /** Differs between test runs that share a host. */
  private final String network = "127.%d.%d.".formatted(1 + PID / 256 % 254, PID % 256);

  private final List<Balancer> all = new ArrayList<>();
  private Balancer first;
  private Path directory;

  private final class Balancer {
    final String address;
    final HaproxyProcess haproxy;
    final Set<String> requests = ConcurrentHashMap.newKeySet();
    @Nullable HttpServer daemon;
    volatile @Nullable ServingRank rank;
    volatile int status;
    volatile boolean hangs;
    volatile boolean drains;

    Balancer(Path directory, String address) throws IOException {
      this.address = address;
      haproxy = new HaproxyProcess(directory);
      String script = Files.readString(EXAMPLES.resolve("ssyncd-wait.lua"));
      script = replace(script, "EMPTY_WAIT_MS = 60000", "EMPTY_WAIT_MS = " + LONG_WAIT.toMillis());
      script = replace(script, "VIP_GRACE_MS = 30000", "VIP_GRACE_MS = " + LONG_WAIT.toMillis());
      Path lua = Files.writeString(directory.resolve("ssyncd-wait.lua"), script);
      String example = Files.readString(EXAMPLES.resolve("haproxy-active.cfg"));
      String sections = example.substring(example.indexOf("listen ready"));
      sections = replace(sections, "bind :8404", "bind " + address + ":8404");
      sections = replace(sections, "127.0.0.1:7780", address + ":7780");
      haproxy.configure(
          "backend shop\nglobal\n  lua-load-per-thread %s\n%s"
              .formatted(lua, replace(sections, "10.0.0.", network)));
      // HAProxy 3.4 accepts this line only before all other sections.
      Files.writeString(
          haproxy.configFile(), "global\n  nbthread 4\n" + Files.readString(haproxy.configFile()));
    }

    /** Replaces the servers of ready-balancers with these hosts of the test's network. */
    void list(int... hosts) throws IOException {
      StringBuilder config =
          new StringBuilder(
              Files.readString(haproxy.configFile()).replaceAll("(?m)^ *server lb.*\n", ""));
      for (int host : hosts) {
        config.append("    server lb%d %s:8404\n".formatted(host, network + host));
      }
      Files.writeString(haproxy.configFile(), config);
    }

    /** A daemon of release 1.3.0 reports no rank. */
    void report(@Nullable ServingRank newRank, int newStatus) throws IOException {
      rank = newRank;
      status = newStatus;
      if (daemon == null) {
        daemon = HttpServer.create(new InetSocketAddress(address, 7780), 128);
        daemon.createContext("/", this::respond);
        daemon.start();
      }
    }

    private void respond(HttpExchange exchange) throws IOException {
      if (hangs) {
        return;
      }
      try (exchange) {
        requests.add(
            exchange.getRequestHeaders().getFirst("ssyncd-verdict")
                + " "
                + exchange.getRequestHeaders().getFirst("ssyncd-checker"));
        ServingRank reported = rank;
        if (reported != null) {
          exchange.getResponseHeaders().set("ssyncd-rank", Integer.toString(reported.number()));
        }
        if (drains) {
          exchange.getResponseHeaders().set("ssyncd-draining", "1");
        }
        exchange.sendResponseHeaders(status, -1);
      }
    }

    void killDaemon() {
      if (daemon != null) {
        daemon.stop(0);
        daemon = null;
      }
    }

    Response check(String from) throws IOException {
      return ActiveGuideSite.send(from, address, 8404, "/ready", "");
    }

    /** Without a daemon, a new HAProxy hands over no table during its first ten seconds. */
    void awaitAbilityToHandOver() {
      Pattern resynced = Pattern.compile(" flags=0x\\p{XDigit}*[37bf] resync_timeout=");
      await().until(() -> resynced.matcher(haproxy.command("show peers")).find());
    }

    /** A check saves the state that the previous one has left. */
    void reloadAfterACheck() throws IOException {
      awaitAbilityToHandOver();
      check(network + 10);
      haproxy.reload();
    }

    boolean passesUpstream() throws IOException {
      return check(network + 10).status() == 200;
    }

    boolean passesKeepalived() throws IOException {
      return check("127.0.0.1").status() == 200;
    }

    boolean failsBoth() throws IOException {
      return !passesUpstream() && !passesKeepalived();
    }
  }

  @BeforeEach
  void configure(@TempDir Path directory) throws IOException {
    this.directory = directory;
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    for (int i = 1; i <= 3; i++) {
      addBalancer(i);
    }
    first = all.get(0);
  }

  private Balancer addBalancer(int host) throws IOException {
    Balancer balancer = new Balancer(directory.resolve("lb" + host), network + host);
    all.add(balancer);
    return balancer;
  }

  @AfterEach
  void stop() throws IOException {
    for (Balancer balancer : all) {
      balancer.killDaemon();
      balancer.haproxy.close();
    }
    for (Balancer balancer : all) {
      Path log = balancer.haproxy.configFile().resolveSibling("haproxy.log");
      if (Files.exists(log)) {
        assertThat(Files.readString(log)).doesNotContain("runtime error");
      }
    }
  }

  private void startCurrent(List<Balancer> balancers) throws IOException {
    for (Balancer balancer : balancers) {
      balancer.report(ServingRank.CURRENT, 200);
      balancer.haproxy.start();
    }
    for (Balancer balancer : balancers) {
      await().until(() -> balancer.check(network + 10).text().contains("ssyncd-rank: 4"));
    }
  }

  private List<Balancer> others() {
    return all.subList(1, all.size());
  }

  private long countPassing() throws IOException {
    long count = 0;
    for (Balancer balancer : all) {
      count += balancer.passesUpstream() ? 1 : 0;
    }
    return count;
  }

  @Test
  void missingDaemonFailsTheUpstreamCheckFirstAndKeepalivedLater() throws Exception {
    startCurrent(all);
    first.killDaemon();
    await().until(() -> !first.passesUpstream());
    assertThat(first.passesKeepalived()).isTrue();
    assertThat(first.check(network + 10).body()).startsWith("not ready: the daemon is not running");
    await().until(first::failsBoth);
    assertAlways(first::failsBoth);

    first.report(ServingRank.STALE, 200);
    assertAlways(first::failsBoth);
    first.report(ServingRank.CURRENT, 200);
    await().until(() -> first.passesUpstream() && first.passesKeepalived());
  }

  @Test
  void drainDoesNotUseUpTheGraceOfTheVip() throws Exception {
    startCurrent(all);
    first.drains = true;
    first.report(ServingRank.STALE, 200);
    await().until(() -> !first.passesUpstream());
    assertAlways(LONG_WAIT, first::passesKeepalived);
    first.killDaemon();
    assertAlways(first::passesKeepalived);
    await().until(first::failsBoth);
  }

  @ParameterizedTest
  @ValueSource(strings = {"die", "hang", "stop"})
  void daemonsThatFailTogetherWithdrawNoBalancer(String fault) throws Exception {
    startCurrent(all);
    assertAlways(() -> countPassing() == 3);
    for (Balancer balancer : all) {
      switch (fault) {
        case "die" -> balancer.killDaemon();
        case "hang" -> balancer.hangs = true;
        default -> balancer.report(ServingRank.STALE, 200);
      }
    }
    assertAlways(() -> countPassing() == 3);
    assertAlways(() -> countPassing() == 3);
  }

  @Test
  void withdrawnBalancerReturnsWhenTheBetterHostsDie() throws Exception {
    startCurrent(all);
    first.killDaemon();
    await().until(() -> !first.passesUpstream());
    others().forEach(balancer -> balancer.haproxy.close());
    await().until(first::passesUpstream);
  }

  @Test
  void balancerOfAnotherSiteWithdrawsNoBalancer() throws Exception {
    List<Balancer> site = List.copyOf(all);
    for (Balancer balancer : site) {
      balancer.list(1, 2, 3, 4);
    }
    addBalancer(4).list(4, 5, 6);
    startCurrent(all);
    assertAlways(() -> countPassing() == 4);
    site.forEach(Balancer::killDaemon);
    assertAlways(() -> countPassing() == 4);
  }

  @Test
  void statsPageAtAListedAddressDoesNotProlongTheWait() throws Exception {
    first.list(1, 2);
    all.get(1)
        .haproxy
        .configure("backend shop\nlisten stats\n  bind %s2:8404\n  stats uri /".formatted(network))
        .start();
    first.haproxy.start();
    await().until(() -> first.haproxy.command("show stat").contains(",L7OK,200,"));
    await().until(first::passesUpstream);
  }

  @ParameterizedTest
  @ValueSource(strings = {"the first", "itself", "the third", "all but the second"})
  void incompleteListsStillWithdrawOnlyAWorseBalancer(String omitted) throws Exception {
    for (int i = 1; i <= all.size(); i++) {
      all.get(i - 1)
          .list(
              switch (omitted) {
                case "the first" -> new int[] {2, 3};
                case "itself" -> new int[] {i % 3 + 1, (i + 1) % 3 + 1};
                case "the third" -> new int[] {1, 2};
                default -> new int[] {2};
              });
    }
    startCurrent(all);
    first.killDaemon();
    await().until(() -> !first.passesUpstream());
    assertAlways(() -> !first.passesUpstream() && countPassing() == 2);
    all.forEach(Balancer::killDaemon);
    await().until(() -> countPassing() == 3);
    assertAlways(() -> countPassing() == 3);
  }

  @Test
  void silentBalancerLosesItsRankEvenWhileItsCheckRuns() throws Exception {
    // No other check reaches the first balancer, so it sees the second one's rank only when asked.
    first.list(2);
    Balancer second = all.get(1);
    second.list(2);
    startCurrent(List.of(first, second));
    first.killDaemon();
    await().until(() -> !first.passesUpstream());

    second.haproxy.close();
    // HAProxy's worker releases the port only after its master has exited.
    InetAddress address = InetAddress.getByName(second.address);
    ServerSocket silent =
        await().until(() -> new ServerSocket(8404, 50, address), ServerSocket::isBound);
    try (silent) {
      await().until(() -> first.haproxy.command("show stat").contains(",* L7TOUT,"));
      assertThat(first.passesUpstream()).isTrue();
    }
  }

  @Test
  void unfilledProcessesServeOnlyAfterTheWait() throws Exception {
    long startNanos = System.nanoTime();
    for (Balancer balancer : all) {
      balancer.haproxy.start();
    }
    await().until(() -> countPassing() > 0);
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(LONG_WAIT);
    await().until(() -> countPassing() == 3);

    // The first installation of the daemons must not interrupt this site.
    for (Balancer balancer : all) {
      balancer.report(ServingRank.EMPTY, 503);
    }
    assertAlways(() -> countPassing() == 3);
  }

  @Test
  void unfilledProcessNeverServesWhileAnotherHasTheState() throws Exception {
    startCurrent(others());
    others().forEach(Balancer::killDaemon);
    first.haproxy.start();
    // A starting daemon does not know yet that its HAProxy is empty.
    first.report(ServingRank.STALE, 200);
    assertAlways(LONG_WAIT.plus(WHILE), first::failsBoth);

    first.haproxy.command("experimental-mode on; set var proc.ssyncd_filled int(1)");
    await().until(() -> countPassing() == 3);
  }

  @Test
  void reloadWithdrawsNoBalancerWithOrWithoutDaemons() throws Exception {
    startCurrent(all);
    first.awaitAbilityToHandOver();
    first.haproxy.reload();
    assertAlways(() -> first.passesKeepalived() && first.passesUpstream());

    all.forEach(Balancer::killDaemon);
    assertAlways(() -> countPassing() == 3);
    first.haproxy.reload();
    assertAlways(() -> countPassing() == 3);
  }

  @Test
  void reloadDoesNotGiveAnEmptyProcessTheState() throws Exception {
    startCurrent(others());
    others().forEach(Balancer::killDaemon);
    first.haproxy.start();
    first.report(ServingRank.STALE, 200);
    assertAlways(first::failsBoth);
    first.killDaemon();
    first.reloadAfterACheck();
    assertAlways(first::failsBoth);
    assertThat(first.check(network + 10).text()).contains("ssyncd-rank: 2");
  }

  @Test
  void reloadsNeitherEndNorRestartTheWaitOfAnEmptyProcess() throws Exception {
    // The wait must outlast the time in which HAProxy cannot hand over.
    Duration wait = LONG_WAIT.multipliedBy(2);
    Path lua = first.haproxy.configFile().resolveSibling("ssyncd-wait.lua");
    String limit = "EMPTY_WAIT_MS = ";
    Files.writeString(
        lua, replace(Files.readString(lua), limit + LONG_WAIT.toMillis(), limit + wait.toMillis()));
    long startNanos = System.nanoTime();
    first.report(ServingRank.EMPTY, 503);
    first.haproxy.start();
    first.awaitAbilityToHandOver();
    reloadEverySecondUntil(first::passesUpstream);
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(wait);
    first.reloadAfterACheck();
    assertAlways(first::passesUpstream);
  }

  @Test
  void reloadsKeepMaintenanceWithoutTheDaemons() throws Exception {
    startCurrent(all);
    first.awaitAbilityToHandOver();
    first.report(ServingRank.UNFIT, 503);
    await().until(first::failsBoth);
    all.forEach(Balancer::killDaemon);
    for (int i = 0; i < 2; i++) {
      assertAlways(first::failsBoth);
      first.haproxy.reload();
    }
    assertAlways(first::failsBoth);
    assertThat(first.check(network + 10).text()).contains("ssyncd-rank: 1");
  }

  @Test
  void reloadsNeitherEndNorRestartTheGraceOfTheVip() throws Exception {
    startCurrent(all);
    first.awaitAbilityToHandOver();
    first.killDaemon();
    await().until(() -> !first.passesUpstream());
    first.reloadAfterACheck();
    assertAlways(() -> first.passesKeepalived() && !first.passesUpstream());
    reloadEverySecondUntil(first::failsBoth);
    first.reloadAfterACheck();
    assertAlways(first::failsBoth);
  }

  @Test
  void reloadAfterADrainKeepsTheGraceOfTheVip() throws Exception {
    startCurrent(all);
    first.awaitAbilityToHandOver();
    first.drains = true;
    first.report(ServingRank.STALE, 200);
    assertAlways(LONG_WAIT, first::passesKeepalived);
    first.killDaemon();
    first.reloadAfterACheck();
    assertAlways(() -> first.passesKeepalived() && !first.passesUpstream());
  }

  @Test
  void stateThatArrivesLateIsInherited() throws Exception {
    startCurrent(all);
    first.killDaemon();
    await().until(() -> !first.passesUpstream());
    Matcher entry =
        Pattern.compile("key=(\\S+) .*gpt0=(\\d+)")
            .matcher(first.haproxy.command("show table ready-balancers"));
    assertThat(entry.find()).isTrue();
    first.haproxy.close();
    reloadFromAProcessWithoutTheCheck();
    assertThat(first.check(network + 10).text()).contains("ssyncd-rank: 2");

    first.haproxy.command(
        "set table ready-balancers key %s data.gpt0 %s".formatted(entry.group(1), entry.group(2)));
    assertThat(first.check(network + 10).text()).contains("ssyncd-rank: 3");
  }

  @Test
  void stateSurvivesAReloadInTheChrootOfTheExample() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "chroot needs root");
    Path chroot = first.haproxy.adminSocket().getParent();
    Files.delete(chroot.resolve("ssyncd-wait.lua"));
    String config =
        HaproxyExample.install(EXAMPLES, "haproxy-active.cfg", "haproxy-active.conf", chroot)
            .config();
    config = replace(config, "bind :", "bind " + first.address + ":");
    config = replace(config, "127.0.0.1:7780", first.address + ":7780");
    config = replace(replace(config, "10.0.0.", network), "10.1.0.", network);
    Files.writeString(first.haproxy.configFile(), config + "global\n  maxconn 200\n");
    startCurrent(all);
    first.awaitAbilityToHandOver();
    first.killDaemon();
    await().until(() -> !first.passesUpstream());
    first.reloadAfterACheck();
    assertAlways(() -> first.passesKeepalived() && !first.passesUpstream());
  }

  @Test
  void reloadThatAddsTheCheckServesWithoutADaemon() throws Exception {
    reloadFromAProcessWithoutTheCheck();
    // This check waits for a handover that never comes.
    assertThat(first.passesUpstream()).isTrue();
    assertAlways(LONG_WAIT, first::passesUpstream);
  }

  private void reloadFromAProcessWithoutTheCheck() throws IOException {
    String config = Files.readString(first.haproxy.configFile());
    first.haproxy.configure("backend shop").start();
    Files.writeString(first.haproxy.configFile(), config);
    first.haproxy.reload();
  }

  private void reloadEverySecondUntil(Callable<Boolean> condition) {
    await()
        .pollInterval(Duration.ofSeconds(1))
        .until(
            () -> {
              if (condition.call()) {
                return true;
              }
              first.haproxy.reload();
              return condition.call();
            });
  }

  @Test
  void maintenanceOutlastsTheDaemonsUntilNoOtherBalancerIsLeft() throws Exception {
    startCurrent(all);
    first.report(ServingRank.UNFIT, 503);
    await().until(first::failsBoth);
    assertAlways(first::failsBoth);
    all.forEach(Balancer::killDaemon);
    assertAlways(first::failsBoth);
    assertThat(countPassing()).isEqualTo(2);

    others().forEach(balancer -> balancer.haproxy.close());
    await().until(first::passesUpstream);
  }

  @Test
  void daemonLearnsOfUpstreamChecksOnly() throws Exception {
    startCurrent(all);
    first.report(ServingRank.STALE, 200);
    await().until(first::failsBoth);
    assertThat(first.requests)
        .contains("withdrawn from " + network + 10, "withdrawn null", "outranked null")
        .allMatch(request -> request.endsWith(" null") || request.endsWith(network + 10));
  }

  @Test
  void followsTheStatusOfADaemonThatReportsNoRank() throws Exception {
    startCurrent(others());
    first.report(null, 200);
    first.haproxy.start();
    await().until(first::passesUpstream);
    assertAlways(first::passesUpstream);
    // That daemon would replicate the entry.
    assertThat(first.haproxy.entryCount("ready-balancers")).isZero();
    first.report(null, 503);
    await().until(first::failsBoth);
  }

  private static ConditionFactory await() {
    return Awaitility.await()
        .pollInSameThread()
        .atMost(DaemonCluster.TIMEOUT)
        .ignoreExceptionsInstanceOf(IOException.class);
  }

  private static void assertAlways(Callable<Boolean> condition) {
    assertAlways(WHILE, condition);
  }

  /** Polls often, because a rank is unavailable only for the moment in which its check runs. */
  private static void assertAlways(Duration period, Callable<Boolean> condition) {
    long endNanos = System.nanoTime() + period.toNanos();
    await()
        .pollInterval(Duration.ofMillis(10))
        .until(
            () -> {
              assertThat(condition.call()).isTrue();
              return System.nanoTime() - endNanos > 0;
            });
  }
}
