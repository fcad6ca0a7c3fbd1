package io.ssyncd.system.haproxy;

import static io.ssyncd.system.haproxy.ClusterSocketClient.apply;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code overrides wait}, and the guide's deployments, on two balancers and a witness. */
@Tag("haproxy")
@Timeout(230)
@ExtendWith(ShowsLogsOnFailure.class)
class RollingDeploymentTest {
  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path dir;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<WebServer> servers = new ArrayList<>();
  private final List<Process> commands = new ArrayList<>();

  /** Each permit lets one request with the cookie "held" finish. */
  private final Semaphore releases = new Semaphore(0);

  private HaproxyCluster cluster;
  private TestClusterMember lb1;
  private TestClusterMember lb2;
  private HaproxyProcess first;
  private HaproxyProcess second;

  /** A deployment fails the requests in progress. */
  private final class WebServer {
    final String name;
    final HttpServer http;
    final AtomicInteger deployments = new AtomicInteger();
    final AtomicInteger served = new AtomicInteger();
    volatile boolean healthy = true;

    WebServer(String name, String host) throws IOException {
      this.name = name;
      http = HttpServer.create(new InetSocketAddress(host, 0), 0);
      http.setExecutor(threads);
      http.createContext("/", this::serve);
      http.createContext("/health", exchange -> respond(exchange, healthy ? 200 : 503));
      http.createContext(
          "/deploy",
          exchange -> {
            deployments.incrementAndGet();
            respond(exchange, 200);
          });
      http.start();
    }

    String address() {
      return http.getAddress().getHostString() + ":" + http.getAddress().getPort();
    }

    private void serve(HttpExchange exchange) throws IOException {
      int before = deployments.get();
      if (exchange.getRequestHeaders().getFirst("Cookie").contains("held")) {
        releases.acquireUninterruptibly();
      } else {
        // A response takes longer than a command, so that a deployment that does not wait fails it.
        LockSupport.parkNanos(Duration.ofSeconds(3).toNanos());
      }
      if (deployments.get() == before) {
        exchange.getResponseHeaders().add("backend", name);
        served.incrementAndGet();
      }
      respond(exchange, 200);
    }

    private void respond(HttpExchange exchange, int status) throws IOException {
      exchange.sendResponseHeaders(status, -1);
      exchange.close();
    }
  }

  @BeforeEach
  void start() throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    servers.add(new WebServer("web1", "127.0.0.2"));
    servers.add(new WebServer("web2", "127.0.0.3"));
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir).electionTimeout(Duration.ofSeconds(3)).markAsWitness("lb3");
    spec.addMemberConfigLine("lb3", new HaproxyProcess(dir.resolve("unused")).ssyncdSection());
    cluster = new HaproxyCluster(spec, sections(""));
    lb1 = cluster.daemons().member("lb1");
    lb2 = cluster.daemons().member("lb2");
    first = cluster.haproxy(lb1);
    second = cluster.haproxy(lb2);
    first.start();
    second.start();
    cluster.daemons().start();
    cluster.proxies().forEach(HaproxyProcess::awaitEndOfHold);
    List.of(lb1, lb2).forEach(ClusterSocketClient::awaitReady);
  }

  private String sections(String more) {
    return """
      table unused type ip size 1 expire 1m
    frontend shop
      bind $DIR/same-name.sock
    backend shop
      balance roundrobin
      option httpchk GET /health
      timeout check 30s
      timeout queue 5m
      timeout server 5m
      use-server web1 if { req.cook(SID) held }
      server web1 %s check inter 500ms
      server web2 %s check inter 500ms
    """
            .formatted(servers.get(0).address(), servers.get(1).address())
        + more;
  }

  @AfterEach
  void stop() {
    commands.forEach(Process::destroyForcibly);
    releases.release(2);
    if (cluster != null) {
      cluster.close();
    }
    servers.forEach(server -> server.http.stop(0));
    threads.shutdownNow();
  }

  @Test
  void guidesDeploymentsFailNoRequest() throws Exception {
    for (String program : List.of("ansible-playbook", "socat", "curl")) {
      assumeTrue(
          ExternalCommand.findExecutable(program).isPresent(), program + " is not installed");
    }
    Path bin = Files.createDirectory(dir.resolve("bin"));
    writeScript(bin.resolve("ssh"), "SERVER=$1 $2");
    writeScript(
        bin.resolve("deploy-shop"), "curl -fsS --noproxy '*' http://$(printenv $SERVER)/deploy");
    StringBuilder inventory =
        new StringBuilder("lb1 ansible_python_interpreter=/usr/bin/python3\n[shop]\n");
    List<String> environment =
        new ArrayList<>(
            List.of(
                "env",
                "LC_ALL=C.UTF-8",
                "ANSIBLE_GATHERING=explicit",
                "SSYNCD_SOCKET=" + lb1.controlSocket(),
                "PATH="
                    + bin
                    + ":"
                    + UnpackedDistribution.currentBuild().ssyncdctlPath().getParent()
                    + ":"
                    + System.getenv("PATH")));
    for (WebServer server : servers) {
      // All hosts are local, so each one's interpreter tells deploy-shop where it runs.
      Path python = bin.resolve("python-" + server.name);
      writeScript(python, "SERVER=" + server.name + " exec /usr/bin/python3 \"$@\"");
      inventory.append(server.name + " ansible_python_interpreter=" + python + "\n");
      environment.add(server.name + "=" + server.address());
    }
    Files.writeString(dir.resolve("inventory"), inventory);
    Files.writeString(dir.resolve("deploy.sh"), example("set_state()"));
    Files.writeString(dir.resolve("deploy.yml"), example("- hosts: shop"));

    AtomicBoolean done = new AtomicBoolean();
    List<Future<?>> clients = new ArrayList<>();
    for (int i = 0; i < 16; i++) {
      HaproxyProcess haproxy = i % 4 == 0 ? first : second;
      clients.add(
          threads.submit(
              () -> {
                while (!done.get()) {
                  haproxy.visit(List.of("any"));
                }
                return null;
              }));
    }
    for (String command :
        List.of("sh deploy.sh", "ansible-playbook -c local -i inventory deploy.yml")) {
      ExternalCommand.run(
              dir,
              Stream.concat(environment.stream(), Stream.of(command.split(" "))).toList(),
              Duration.ofMinutes(3))
          .assertSuccess();
    }
    done.set(true);
    for (Future<?> client : clients) {
      client.get();
    }
    for (WebServer server : servers) {
      assertThat(server.deployments).hasValue(2);
      assertThat(server.served).hasPositiveValue();
    }
  }

  private String example(String text) throws IOException {
    String guide = Files.readString(Path.of("../docs/guides/haproxy-runtime.md"));
    return Pattern.compile("(?m)(^    .*\n)+")
        .matcher(guide)
        .results()
        .map(MatchResult::group)
        .filter(block -> block.contains(text))
        .findFirst()
        .orElseThrow()
        .replaceAll("(?m)^    ", "")
        .replace("/run/ssyncd/haproxy.sock", ClusterSocketClient.pathOf(lb1).toString());
  }

  private static void writeScript(Path file, String command) throws IOException {
    Files.writeString(file, "#!/bin/sh\n" + command + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  @Test
  void waitsForSessionsAcrossReloadsAndDaemonRestarts() throws Exception {
    second.command("set maxconn server shop/web1 1");
    Callable<List<String>> visit = () -> second.visit(List.of("held"));
    List<Future<List<String>>> clients = List.of(threads.submit(visit), threads.submit(visit));
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .until(() -> second.command("show stat").contains("shop,web1,1,1,1,"));
    assertPending("shop/web1", "lb2: ready, 1 session, 1 queued");
    apply(lb1, "set server shop/web1 state drain");
    assertThat(run("shop/web1").assertSuccess().stdout())
        .contains("lb1: drain, 0 sessions", "lb2: drain, 1 session")
        .doesNotContain("lb3");
    assertPending("shop/web1 --state maint", "lb2: drain");
    assertPending("shop/web1 --idle", "lb2: drain, 1 session");

    long oldProcess = second.workerPid();
    for (int i = 0; i < 2; i++) {
      second.reload();
      second.awaitEndOfHold();
    }
    second.awaitExitOfReplacedWorker();
    Path output = dir.resolve("output");
    Process waiting =
        new ProcessBuilder(
                UnpackedDistribution.currentBuild().ssyncdctlPath().toString(),
                "--socket=" + lb1.controlSocket(),
                "overrides",
                "wait",
                "shop/web1",
                "--idle")
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    commands.add(waiting);
    String progress = "while the old HAProxy process " + oldProcess + " still runs";
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .untilAsserted(() -> assertThat(output).content().contains(progress));
    for (TestClusterMember member : List.of(lb1, lb2)) {
      member.kill();
      member.start();
    }
    cluster.daemons().awaitLeader();
    run("shop/web1").assertSuccess();
    assertPending("shop/web1 --idle", progress);
    // The old process does not delay a server that it has no connection to.
    ClusterSocketClient.awaitReady(lb1);
    apply(lb1, "set server shop/web2 state maint");
    run("shop/web2 --idle").assertSuccess();
    assertThat(waiting.isAlive()).isTrue();

    releases.release(2);
    assertThat(waiting.waitFor()).isZero();
    for (Future<List<String>> client : clients) {
      assertThat(client.get()).hasSize(1);
    }

    servers.get(1).healthy = false;
    apply(lb1, "set server shop/web2 state ready");
    assertPending("shop/web2 --state ready --skip lb2", "lb1: ready but ");
    servers.get(1).healthy = true;
    run("shop/web2 --state ready").assertSuccess();
  }

  @Test
  void findsTheSameMachineOnEachBalancer() throws IOException {
    String backends =
        """
        backend pool
          server slot1 pool.invalid:80 init-addr %1$s
          server slot2 pool.invalid:80 init-addr %2$s
        backend unselected
          server a %1$s:80
          server b %2$s:80
          server follower 127.0.0.6:80 track shop/web1
        """;
    first
        .configure(
            sections(
                backends.formatted("127.0.0.4", "127.0.0.5") + "  server extra [::1]:9 disabled\n"))
        .reload();
    second.configure(sections(backends.formatted("127.0.0.5", "127.0.0.4"))).reload();
    cluster.proxies().forEach(HaproxyProcess::awaitEndOfHold);

    apply(lb1, "set server pool/slot1 state drain; set server shop/web1 state drain");
    for (String target : List.of("pool/slot1", "pool/127.0.0.4:80")) {
      assertThat(run(target + " --idle").assertSuccess().stdout())
          .contains("lb1: drain as slot1", "lb2: drain as slot2");
    }
    run("unselected/follower").assertSuccess();
    assertThat(run("unselected/[::1]:9 --idle").assertSuccess().stdout())
        .contains("lb2: no such server");
    assertPending("unselected/extra --state ready --skip lb1", "lb2: no such server");

    for (HaproxyProcess haproxy : cluster.proxies()) {
      haproxy.command("set server unselected/a state maint");
    }
    assertPending("unselected/a", "lb2: maint at 127.0.0.5:80, 0 sessions, ready as b");
    second.command("set server unselected/b state maint");
    run("unselected/a").assertSuccess();

    for (String misspelt : List.of("shop/web", "shoq/web1", "shop;help/web1")) {
      assertThat(run(misspelt).exitCode()).as(misspelt).isEqualTo(1);
    }
    for (String invalid :
        List.of(
            "shop",
            "shop/web1 --skip lb9",
            "shop/web1 --skip lb1,lb2",
            "shop/web1 --state ready --idle")) {
      assertThat(run(invalid).exitCode()).as(invalid).isEqualTo(64);
    }

    second
        .configure(
            sections("backend pool\n  server-template slot 2 pool.invalid:80 init-addr none\n"))
        .reload();
    assertPending("pool/slot1", "lb2: HAProxy has not resolved");
  }

  @Test
  void namesTheBalancersThatItCannotAsk() throws IOException {
    TestClusterMember witness = cluster.daemons().member("lb3");
    assertThat(witness.runCtl("overrides", "wait", "shop/web1").exitCode()).isEqualTo(78);
    apply(lb1, "set server shop/web1 state maint");
    run("shop/web1").assertSuccess();

    second.close();
    assertPending("shop/web1", "lb2: HAProxy cannot be read");
    second.start();
    run("shop/web1").assertSuccess();
    lb2.replaceInConfigFile("haproxy { enabled = true", "haproxy { enabled = false");
    lb2.runCtl("reload").assertSuccess();
    assertPending("shop/web1", "lb2: its daemon is starting, or does not replicate");

    lb2.suspend();
    witness.kill();
    ExitCodeAndOutput failed = run("shop/web1 --timeout 1s -o json");
    assertThat(failed.exitCode()).isEqualTo(75);
    assertThat(failed.stderr()).contains("Could not ask lb2.", "--skip lb2.");
    JsonNode json = new ObjectMapper().readTree(failed.stdout());
    JsonSchema.of("overrides wait").assertValid(json);
    assertThat(json.findValuesAsText("result")).containsExactly("reached", "unknown");
    lb2.kill();
    cluster.daemons().awaitThat("no quorum", () -> lb1.runCtl("status").exitCode() == 2);
    assertThat(run("shop/web1 --idle --skip lb2").assertSuccess().stdout())
        .contains("lb2: skipped");
  }

  private ExitCodeAndOutput run(String arguments) {
    return lb1.runCtl(("overrides wait " + arguments).split(" "));
  }

  /** Asks until the output has the text. No attempt may succeed. */
  private void assertPending(String arguments, String text) {
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .until(
            () -> {
              ExitCodeAndOutput result = run(arguments + " --timeout 0");
              assertThat(result.exitCode()).as("%s", result).isEqualTo(75);
              return result.stdout();
            },
            output -> output.contains(text));
  }
}
