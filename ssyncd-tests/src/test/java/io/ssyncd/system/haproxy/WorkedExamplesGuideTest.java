package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.HaproxyExample.replace;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Executes the text of two examples on two active balancers with a witness: the rate limit of
 * docs/guides/active-active.md, and the blocked address of docs/guides/haproxy-runtime.md. The
 * client connects to a Unix socket, and gives its address in a PROXY header.
 */
@Tag("haproxy")
@Timeout(230)
@ExtendWith(ShowsLogsOnFailure.class)
class WorkedExamplesGuideTest {
  private static final Path BASIC = Path.of("..", "docs", "guides", "haproxy.md");
  private static final Path ACTIVE = BASIC.resolveSibling("active-active.md");
  private static final Path RUNTIME = BASIC.resolveSibling("haproxy-runtime.md");
  private static final List<String> BALANCERS = List.of("lb1", "lb2");
  private static final String CLIENT = "192.0.2.7";
  private static final String OTHER_CLIENT = "192.0.2.8";

  /** A table row with the hosts, the command, and the hosts that then block the client. */
  private static final Pattern STEP =
      Pattern.compile("(?m)^\\| (lb[^|]+) \\| `(.+?)` \\| ([^|]+) \\|");

  private static final Pattern SOCKET_COMMAND =
      Pattern.compile("echo '(.*)' \\| socat - /run/(haproxy/admin|ssyncd/haproxy).sock");

  @TempDir Path dir;
  private HaproxyCluster cluster;

  @BeforeAll
  static void requireHaproxy() {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void banSurvivesRestartsUntilItIsLifted() throws Exception {
    startRateLimit();
    exceedLimit();
    restartProxies();
    assertResponses(CLIENT, 403);

    run("lb2", block(ACTIVE, "ssyncdctl unban"));
    assertUnbanned();
  }

  @Test
  void clearTableOnEveryBalancerLiftsTheBan() throws Exception {
    startRateLimit();
    exceedLimit();

    for (String name : BALANCERS) {
      run(name, block(ACTIVE, "echo 'clear table"));
    }
    assertUnbanned();
  }

  @Test
  void overrideFollowsItsFile() throws Exception {
    Files.createFile(dir.resolve("blocked.acl"));
    start(
        "",
        """
        backend unused
          stick-table type ip size 1 expire 1m peers ssyncd
        frontend www
          bind :80
          default_backend shop
        """
            + block(BASIC, "http-request lua.")
            + block(RUNTIME, "http-request deny"));
    List<MatchResult> steps = STEP.matcher(Files.readString(RUNTIME)).results().toList();
    assertThat(steps).hasSize(6);

    for (MatchResult step : steps) {
      String command = step.group(2).replace("\\|", "|");
      if (command.endsWith("blocked.acl")) {
        // The balancers share one file, because its path must be the same on all of them.
        assertThat(step.group(1)).contains(BALANCERS);
        ExternalCommand.run(List.of("sh", "-c", relocate(command))).assertSuccess();
      } else {
        for (String name : step.group(1).split(", ", -1)) {
          run(name, command);
        }
      }
      if (command.contains(">>")) {
        awaitAgreement();
      }
      for (String name : BALANCERS) {
        assertThat(request(name, CLIENT))
            .as("%s after %s", name, step.group())
            .isEqualTo(step.group(3).contains(name) ? 403 : 200);
      }
    }
    TestClusterMember member = cluster.daemons().member("lb1");
    await().until(() -> !member.runCtl("overrides", "list", "--reveal").stdout().contains(CLIENT));
    awaitHealthy();
  }

  /** The rates get a longer period, so that a slow host counts exactly and no rate just decays. */
  private void startRateLimit() throws IOException {
    String sections = replace(block(ACTIVE, "backend rates"), "(10s)", "(1h)");
    start(block(ACTIVE, "haproxy.summed-tables"), replace(sections, "expire 30s", "expire 3h"));
  }

  private void exceedLimit() throws IOException {
    for (int i = 0; i < 50; i++) {
      assertResponses(CLIENT, 200);
    }
    await().until(() -> haproxy("lb1").command("show table rates.others").contains(")=50"));
    assertThat(request("lb1", CLIENT)).isEqualTo(429);
    // An earlier request to lb2 would cause a ban of its own.
    await().until(() -> haproxy("lb2").command("show table bans").contains("gpt0=1"));
    assertResponses(CLIENT, 403);
    assertResponses(OTHER_CLIENT, 200);
    cluster.daemons().awaitRecordCount("haproxy", "bans", 1);
    awaitHealthy();
  }

  private void assertUnbanned() throws IOException {
    cluster.daemons().awaitRecordCount("haproxy", "bans", 0);
    for (HaproxyProcess haproxy : cluster.proxies()) {
      for (String table : List.of("bans", "rates", "rates.others")) {
        await()
            .untilAsserted(
                () ->
                    assertThat(haproxy.command("show table " + table + " key " + CLIENT))
                        .doesNotContainPattern("(gpt0|\\))=[1-9]"));
      }
    }
    assertResponses(CLIENT, 200);
    restartProxies();
    assertResponses(CLIENT, 200);
    awaitHealthy();
  }

  /** The guide promises a time, so this lets the time pass and checks that the block holds. */
  private void awaitAgreement() {
    await().during(Duration.ofSeconds(6)).untilAsserted(() -> assertResponses(CLIENT, 403));
  }

  private void start(String settings, String sections) throws IOException {
    for (String script : List.of("ssyncd-wait.lua", "ssyncd-overrides.lua")) {
      Files.copy(Path.of("../deploy/examples", script), dir.resolve(script));
    }
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2", "w1")
            .markAsWitness("w1")
            .useProductionElectionTimeout()
            .addConfigLine("haproxy.mode = active-active");
    relocate(settings).lines().map(String::strip).forEach(spec::addConfigLine);
    // As in the guide, the witness has a balancer's settings, but runs no HAProxy.
    spec.addMemberConfigLine("w1", new HaproxyProcess(dir.resolve("absent")).ssyncdSection());
    String config =
        "global\n"
            + block(BASIC, "lua-load-per-thread")
            + replace(sections, "bind :80", "bind $DIR/www.sock accept-proxy")
            + "backend shop\n  http-request return status 200\n";
    cluster = new HaproxyCluster(spec, relocate(config));
    for (String name : BALANCERS) {
      String script =
          "global\n  setenv SSYNCD_OVERRIDES %s/haproxy\n%s"
              .formatted(
                  cluster.daemons().member(name).dataDirectory(), block(RUNTIME, "lua-load "));
      haproxy(name).configure(relocate(script + config)).start();
    }
    cluster.daemons().start();
    awaitHealthy();
  }

  private void awaitHealthy() {
    for (TestClusterMember member : cluster.daemons().members()) {
      await()
          .until(
              () -> member.sendRequest(ControlSocketClient.newRequest("status")),
              status -> status.exitCode() == 0 || onlyFaultIsTheRelease(status.result()));
    }
  }

  /** Lets the examples also run with an HAProxy release that the guide advises against. */
  private static boolean onlyFaultIsTheRelease(JsonNode status) {
    List<JsonNode> faults =
        status.path("warnings").findParents("severity").stream()
            .filter(warning -> !warning.path("severity").asText().equals("notice"))
            .toList();
    return status.path("inSync").asBoolean()
        && !faults.isEmpty()
        && faults.stream().allMatch(fault -> fault.toString().contains("haproxy-release-faulty"));
  }

  private void restartProxies() throws IOException {
    cluster.proxies().forEach(HaproxyProcess::close);
    for (HaproxyProcess haproxy : cluster.proxies()) {
      haproxy.start().awaitEndOfHold();
    }
  }

  private void run(String name, String line) throws IOException {
    String command = relocate(line.strip());
    Matcher socket = SOCKET_COMMAND.matcher(command);
    if (socket.matches()) {
      TestClusterMember member = cluster.daemons().member(name);
      if (socket.group(2).startsWith("ssyncd")) {
        ClusterSocketClient.awaitReady(member);
        ClusterSocketClient.apply(member, socket.group(1));
      } else {
        assertThat(haproxy(name).command(socket.group(1))).isBlank();
      }
    } else if (command.equals("systemctl reload haproxy")) {
      haproxy(name).reload();
      haproxy(name).awaitEndOfHold();
      haproxy(name).awaitExitOfReplacedWorker();
    } else {
      String[] arguments = replace(command, "ssyncdctl ", "").split(" ", -1);
      cluster.daemons().member(name).runCtl(arguments).assertSuccess();
    }
  }

  private void assertResponses(String client, int status) throws IOException {
    for (String name : BALANCERS) {
      assertThat(request(name, client)).as("%s on %s", client, name).isEqualTo(status);
    }
  }

  private int request(String name, String client) throws IOException {
    Path path = haproxy(name).configFile().resolveSibling("www.sock");
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
      socket.write(
          StandardCharsets.US_ASCII.encode(
              "PROXY TCP4 " + client + " 127.0.0.1 1024 80\r\nGET / HTTP/1.0\r\n\r\n"));
      byte[] response = Channels.newInputStream(socket).readAllBytes();
      return Integer.parseInt(new String(response, StandardCharsets.US_ASCII).split(" ", 3)[1]);
    }
  }

  private HaproxyProcess haproxy(String name) {
    return cluster.haproxy(cluster.daemons().member(name));
  }

  private String relocate(String text) {
    return text.replace("/etc/haproxy", dir.toString());
  }

  /** Returns the guide's indented lines, from the first one that starts with the given words. */
  private static String block(Path guide, String start) throws IOException {
    Matcher block =
        Pattern.compile("(?m)^ {4,}" + Pattern.quote(start) + ".*\n( {4}.*\n)*")
            .matcher(Files.readString(guide));
    assertThat(block.find()).as("%s shows %s", guide, start).isTrue();
    return block.group();
  }

  private static ConditionFactory await() {
    return Awaitility.await()
        .pollInSameThread()
        .atMost(DaemonCluster.TIMEOUT)
        .ignoreExceptionsInstanceOf(IOException.class);
  }
}
