package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.haproxy.GuideBalancers.Balancer;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Checks that probes find the faults of the clients' path in the setup of the HAProxy guide. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class ProbedBalancersTest {
  private static final String PROBES =
      "promotion.probes { shop { port = 80 }, secure { type = https, host = shop.example } }";

  /** The HTTPS site has no exemption for probes, and tables of cookies and source addresses. */
  private static final String SECURE_SITE =
      """
      frontend secure
          bind :443 ssl crt %s
          http-request lua.ssyncd-wait unless { var(proc.ssyncd_filled) -m found }
          http-request deny unless { ssl_fc_sni shop.example }
          http-request track-sc0 src table rates
          default_backend secure
      backend rates
          stick-table type ip size 1k expire 30m store http_req_rate(10s) peers ssyncd
      backend secure
          stick-table type string len 64 size 1k expire 30m peers ssyncd
          stick store-response res.cook(SID)
          stick on req.cook(SID)
          server web1 %s:8080
      frontend www
      """;

  @TempDir Path dir;
  private final AtomicInteger requests = new AtomicInteger();
  private volatile int backendStatus = 200;
  private GuideBalancers balancers;
  private Balancer leader;
  private Balancer first;
  private Balancer second;

  /** The steps share one cluster, because starting it takes longer than most of them. */
  @Test
  @Timeout(480)
  void findsEachFaultAndMovesTheVipOnlyForTheHoldersOwn() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    Authority authority = Authority.create(dir, "shop");
    for (String name : List.of("current", "renewed")) {
      authority.issue(name, name.equals("current") ? 90 : 180, dir);
      Files.writeString(
          dir.resolve(name + ".pem"),
          Files.readString(dir.resolve(name + ".crt"))
              + Files.readString(dir.resolve(name + ".key")));
    }
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(GuideBalancers.COUNT + 1);
        GuideBalancers site = new GuideBalancers(network, dir, PROBES)) {
      balancers = site;
      HttpServer backends = startBackends(network.namespaces().get(GuideBalancers.COUNT));
      try {
        for (Balancer each : site.all()) {
          configure(each, "current", "");
        }
        site.boot(site.all());
        awaitAllPassing();
        probesDoNotFillTheTables();
        standbyWithClosedPortOrUnreachableBackendsIsNotReady();
        standbyBoundToItsOwnAddressAndLeaderWithTheOldCertificateAreNamed();
        brokenBackendsMoveNothing();
        holderWithClosedPortHandsOver();
        healthyStandbyExplainsItsFaultState();
        stoppedHaproxyCausesOneGroupOfWarnings();
      } finally {
        backends.stop(0);
      }
    }
  }

  private void probesDoNotFillTheTables() throws IOException {
    // A probe that timed out during the boot has left its session behind.
    Map<Balancer, Long> before = new HashMap<>();
    for (Balancer each : balancers.all()) {
      before.put(each, each.haproxy().process().entryCount("secure"));
    }
    int enough = requests.get() + 80;
    balancers.daemons().awaitThat("80 more probes", () -> requests.get() > enough);
    for (Balancer each : balancers.all()) {
      HaproxyProcess haproxy = each.haproxy().process();
      assertThat(haproxy.entryCount("shop")).isZero();
      assertThat(haproxy.entryCount("rates")).isBetween(1L, 3L);
      // Three probers have a session on this host, and three on the VIP. The leader's sessions on
      // its own address are replicated too.
      assertThat(haproxy.entryCount("secure")).isBetween(1L, before.get(each) + 9);
    }
  }

  private void standbyWithClosedPortOrUnreachableBackendsIsNotReady() throws Exception {
    drop(first, "input", "iifname eth0 tcp dport 80");
    drop(second, "output", "tcp dport 8080");
    awaitWarningOnAll("not-ready", first, "shop", ":80 did not accept the connection");
    awaitWarningOnAll("not-ready", second, "shop", ":80 ");
    assertThat(leader.member().runCtl("status").stdout())
        .contains("Probe    shop ", "passes on " + leader.member().name());
    assertThat(leader.holdsVip()).isTrue();
    first.namespace().run("nft", "flush ruleset");
    second.namespace().run("nft", "flush ruleset");
    awaitAllPassing();
  }

  private void standbyBoundToItsOwnAddressAndLeaderWithTheOldCertificateAreNamed()
      throws Exception {
    String raft = first.member().raftHostAndPort();
    configure(first, "current", raft.substring(0, raft.indexOf(':'))).reload();
    configure(second, "renewed", "").reload();
    awaitWarningOnAll("not-ready", first, "shop", "nothing listens on the VIP's port");
    awaitWarningOnAll(
        "probe-certificate",
        leader,
        "secure",
        "is older than the one on " + second.member().name());
    configure(first, "current", "").reload();
    configure(second, "current", "").reload();
    awaitAllPassing();
  }

  private void brokenBackendsMoveNothing() {
    backendStatus = 503;
    for (Balancer each : balancers.all()) {
      awaitWarningOnAll("probe-failing", each, "shop", "responded with status 503");
      assertThat(each.member().readDaemonLog().lines())
          .filteredOn(line -> line.contains("status 503"))
          .allMatch(line -> line.contains("probe-failing"));
    }
    assertThat(leader.holdsVip()).isTrue();
    backendStatus = 200;
    awaitAllPassing();
  }

  private void holderWithClosedPortHandsOver() throws Exception {
    drop(leader, "input", "iifname eth0 tcp dport 80");
    awaitWarningOnAll("not-ready", leader, "shop", ":80 did not accept the connection");
    balancers.awaitVipMoveFrom(leader, "not-ready");
    leader.namespace().run("nft", "flush ruleset");
    awaitAllPassing();
    assertThat(balancers.all()).noneMatch(each -> each.member().hasWarning("follower-traffic"));
  }

  private void healthyStandbyExplainsItsFaultState() {
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(first.member().runCtl("status", "--verbose").stdout())
                    .contains(
                        "is FAULT, as intended by the track value below",
                        "-254 (keeps the VIP off this host): another member is the leader"));
  }

  private void stoppedHaproxyCausesOneGroupOfWarnings() throws Exception {
    leader.haproxy().close();
    for (Balancer each : balancers.all()) {
      WarningsOutput.awaitOneGroupForStoppedHaproxy(each.member(), leader.member());
    }
    assertThat(first.member().runCtl("top", "--once").stdout())
        .contains("haproxy-unreachable")
        .containsPattern(leader.member().name() + " +follower +NOT READY ");

    leader.keepalived().close();
    for (Balancer each : balancers.all()) {
      Awaitility.await()
          .atMost(DaemonCluster.TIMEOUT)
          .untilAsserted(
              () ->
                  assertThat(WarningsOutput.groups(each.member()))
                      .filteredOn(group -> group.contains("keepalived is not running"))
                      .singleElement(STRING)
                      .doesNotContain("haproxy-unreachable"));
    }
  }

  private ExampleHaproxy configure(Balancer host, String certificate, String bindAddress)
      throws IOException {
    String secure =
        SECURE_SITE.formatted(dir.resolve(certificate + ".pem"), ExampleHaproxy.SERVERS.get(0));
    return host.haproxy()
        .writeConfigWithReplacement(
            "frontend www\n    bind :80\n", secure + "    bind " + bindAddress + ":80\n");
  }

  private static void drop(Balancer host, String hook, String match) throws Exception {
    host.namespace()
        .run(
            "nft",
            "add table inet filter; add chain inet filter rules { type filter hook "
                + hook
                + " priority 0; }; add rule inet filter rules "
                + match
                + " drop");
  }

  private void awaitAllPassing() {
    balancers
        .daemons()
        .awaitThat(
            "all probes passing",
            () ->
                balancers.all().stream()
                    .allMatch(
                        each ->
                            list(each, "probes").stream()
                                    .filter(probe -> probe.path("state").asText().equals("passing"))
                                    .count()
                                == 6));
    leader = balancers.awaitHealthy();
    List<Balancer> standbys = new ArrayList<>(balancers.all());
    standbys.remove(leader);
    first = standbys.get(0);
    second = standbys.get(1);
  }

  private void awaitWarningOnAll(String code, Balancer faulty, String probe, String text) {
    for (Balancer each : balancers.all()) {
      balancers
          .daemons()
          .awaitThat(
              code + " about " + faulty.member().name() + " on " + each.member().name(),
              () ->
                  list(each, "warnings").stream()
                      .anyMatch(
                          warning ->
                              warning.path("code").asText().equals(code)
                                  && warning
                                      .at("/fields/member")
                                      .asText()
                                      .equals(faulty.member().name())
                                  && warning.at("/fields/subject").asText().equals("probe " + probe)
                                  && warning.path("text").asText().contains(text)));
      assertThat(each.isHealthy()).isFalse();
    }
  }

  private static List<JsonNode> list(Balancer host, String field) {
    List<JsonNode> elements = new ArrayList<>();
    host.member().status().ifPresent(status -> status.path(field).forEach(elements::add));
    return elements;
  }

  private HttpServer startBackends(NetworkNamespace namespace) throws Exception {
    for (String address : ExampleHaproxy.SERVERS) {
      namespace.run("ip", "address", "add", address + "/24", "dev", "eth0");
    }
    HttpServer servers =
        namespace.callInNamespace(() -> HttpServer.create(new InetSocketAddress(8080), 128));
    servers.createContext("/", this::respond);
    servers.start();
    return servers;
  }

  /** Starts a session for every request that has none, as many applications do. */
  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      int number = requests.incrementAndGet();
      if (!exchange.getRequestHeaders().containsKey("Cookie")) {
        exchange.getResponseHeaders().set("Set-Cookie", "SID=" + number);
      }
      exchange.sendResponseHeaders(backendStatus, -1);
    }
  }
}
