package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.haproxy.GuideBalancers.Balancer;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs a site that redirects to HTTPS, and has an ACME client and a cache on its balancers. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class PartlyProbedSiteTest {
  private static final int ACME_PORT = 8888;
  private static final int CACHE_PORT = 6081;
  private static final String SITE =
      """
      frontend plain
          bind :80
          http-request redirect scheme https
      listen stats
          bind :8405
          stats uri /
      backend acme
          server certbot 127.0.0.1:8888 check inter 500ms
      backend cache
          server varnish %s:6081 check inter 500ms
      frontend www
          bind :443 accept-proxy ssl crt %s
          bind :8000 accept-proxy
          http-request deny unless { src %s0/24 } { dst_port 443 8000 }
      """;
  private static final String MORE_PROBES =
      """

      ssyncd.promotion.probes {
        tls1 { type = https, proxy-protocol = v1 }
        tls2 { type = https, proxy-protocol = v2 }
        plain1 { port = 8000, proxy-protocol = v1 }
        plain2 { port = 8000, proxy-protocol = v2 }
      }
      """;
  private static final String[] GAPS = {
    "The path to clients is only partly checked.",
    "On lb1, lb2, lb3, no probe covers ports 443, 8000.",
    "On lb1, lb2, lb3, the probe site receives only the proxy's own redirect."
  };

  @TempDir Path dir;
  private final Map<Balancer, ServerSocket> caches = new HashMap<>();

  /** The steps share one cluster, because starting it takes longer than most of them. */
  @Test
  @Timeout(230)
  void namesWhatIsNotProbedAndMovesTheVipForACacheButNotForAHelper() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    Authority.create(dir, "shop").issue("site", 90, dir);
    Path pem =
        Files.writeString(
            dir.resolve("site.pem"),
            Files.readString(dir.resolve("site.crt")) + Files.readString(dir.resolve("site.key")));
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(GuideBalancers.COUNT + 1);
        GuideBalancers site = new GuideBalancers(network, dir, "promotion.probes.site {}")) {
      HttpServer backends =
          startRedirectingBackends(network.namespaces().get(GuideBalancers.COUNT));
      try {
        for (Balancer each : site.all()) {
          String own = each.member().raftHostAndPort().split(":", 2)[0];
          each.haproxy()
              .writeConfigWithReplacement(
                  "frontend www\n    bind :80\n", SITE.formatted(own, pem, BalancerNetwork.PREFIX));
          caches.put(each, listen(each, CACHE_PORT));
        }
        site.boot(site.all());
        closedHttpsPortIsNamedAndThenFound(site);
        onlyTheCacheMovesTheVip(site);
      } finally {
        backends.stop(0);
        for (ServerSocket cache : caches.values()) {
          cache.close();
        }
      }
    }
  }

  private static void closedHttpsPortIsNamedAndThenFound(GuideBalancers site) throws Exception {
    for (Balancer each : site.all()) {
      site.daemons()
          .awaitThat(
              "both notices",
              () ->
                  status(each, "warnings").contains(GAPS[1])
                      && status(each, "warnings").contains(GAPS[2])
                      && !status(each, "probes").contains("unchecked"));
    }
    Balancer leader = site.awaitHealthy();
    List<Balancer> standbys = site.all().stream().filter(each -> !each.equals(leader)).toList();
    for (Balancer each : standbys) {
      each.namespace()
          .run(
              "nft",
              "add table inet filter; add chain inet filter rules { type filter hook input priority"
                  + " 0; }; add rule inet filter rules tcp dport 443 drop");
    }
    assertThat(status(leader, "clientPath")).contains("partly-checked");
    for (String command : List.of("status", "drill")) {
      var result = leader.member().runCtl(command);
      assertThat(result.stdout().replaceAll("\\s+", " "))
          .contains(GAPS)
          .doesNotContain("All probes pass");
      assertThat(result.exitCode()).as(result.stdout()).isZero();
    }

    for (Balancer each : site.all()) {
      Path file = each.member().configFile();
      Files.writeString(file, Files.readString(file) + MORE_PROBES);
      assertThat(each.member().runCtl("reload").exitCode()).isZero();
    }
    site.daemons()
        .awaitThat(
            "the closed port", () -> status(leader, "warnings").contains(":443 did not accept"));
    for (Balancer each : standbys) {
      each.namespace().run("nft", "flush ruleset");
    }
    site.daemons()
        .awaitThat("a fully checked path", () -> status(leader, "clientPath").contains("passing"));
  }

  private void onlyTheCacheMovesTheVip(GuideBalancers site) throws Exception {
    Balancer leader = site.awaitHealthy();
    List<Balancer> standbys = site.all().stream().filter(each -> !each.equals(leader)).toList();
    List<Balancer> lacking = List.of(leader, standbys.get(1));
    try (ServerSocket helper = listen(standbys.get(0), ACME_PORT)) {
      site.daemons()
          .awaitThat(
              "notices about port " + helper.getLocalPort(),
              () ->
                  lacking.stream()
                      .allMatch(each -> each.member().hasWarning("haproxy-local-service")));
      assertThat(site.awaitHealthy()).isEqualTo(leader);
    }
    for (Balancer each : lacking) {
      caches.get(each).close();
    }
    site.awaitVipMoveFrom(leader, "haproxy-backend-down");
    site.daemons().awaitThat("the VIP beside the last cache", standbys.get(0)::holdsVip);
  }

  private static String status(Balancer host, String field) {
    return host.member().status().map(status -> status.path(field).toString()).orElse("");
  }

  /** The backlog takes all health checks of the test. */
  private static ServerSocket listen(Balancer host, int port) throws Exception {
    return host.namespace().callInNamespace(() -> new ServerSocket(port, 1024));
  }

  /** A backend's redirect proves the path, unlike the proxy's. */
  private static HttpServer startRedirectingBackends(NetworkNamespace namespace) throws Exception {
    for (String address : ExampleHaproxy.SERVERS) {
      namespace.run("ip", "address", "add", address + "/24", "dev", "eth0");
    }
    HttpServer servers =
        namespace.callInNamespace(() -> HttpServer.create(new InetSocketAddress(8080), 128));
    servers.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.getResponseHeaders().set("Location", "/login");
            exchange.sendResponseHeaders(302, -1);
          }
        });
    servers.start();
    return servers;
  }
}
