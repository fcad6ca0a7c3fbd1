package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.haproxy.ActiveGuideSite.Response;
import io.ssyncd.system.haproxy.ActiveGuideSite.Setup;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.Browser;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the promises of docs/guides/active-active.md, as clients and an operator see them. The
 * tests share one cluster, because starting it takes longer than most of them.
 */
@Tag("haproxy")
@Timeout(180)
@ExtendWith(ShowsLogsOnFailure.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ActiveGuideTest {
  private static final Logger log = LoggerFactory.getLogger(ActiveGuideTest.class);
  private static final List<String> ALL = List.of("lb1", "lb2", "lb3");
  private static final int LIMIT = 100;

  /** Ordinary requests rotate through this many addresses, to stay below the limit. */
  private static final int ORDINARY_CLIENTS = 40;

  /** Both examples withdraw a balancer whose check has failed for this long. */
  private static final Duration DETECTION_TIME = Duration.ofSeconds(4);

  /** How long a balancer keeps its VIP without a daemon. */
  private static final Duration VIP_GRACE = Duration.ofSeconds(30);

  private final List<AutoCloseable> resources = new ArrayList<>();
  private final Map<String, String> serverByCookie = new HashMap<>();
  private final Random random = new Random(1);
  private Path dir;
  private BalancerNetwork network;
  private ActiveGuideSite site;
  private DaemonCluster daemons;
  private int requestCount;
  private int nextUnusedClient = ORDINARY_CLIENTS;

  @BeforeAll
  void startAndLogIn(@TempDir Path directory) throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    dir = directory;
    network = BalancerNetwork.createWithBalancers(ActiveGuideSite.HOSTS);
    resources.add(network);
    site = new ActiveGuideSite(network, dir, Files.createDirectory(dir.resolve("web")));
    resources.add(0, site);
    daemons = site.daemons();
    site.start();
    awaitHealthy();
    for (Setup setup : Setup.values()) {
      for (String cookie :
          HaproxyProcess.cookies(serverByCookie.size(), serverByCookie.size() + 12)) {
        serverByCookie.put(cookie, visit(setup, "/login?" + cookie, "").server());
      }
    }
    assertThat(serverByCookie.values()).hasSameElementsAs(ExampleHaproxy.SERVERS);
    for (TestClusterMember member : daemons.members()) {
      await().until(() -> site.haproxy(member).entryCount("shop") == serverByCookie.size());
    }
  }

  @BeforeEach
  void awaitHealthy() {
    for (TestClusterMember member : daemons.members()) {
      await()
          .alias("a healthy status on " + member.name())
          .until(
              () -> member.sendRequest(ControlSocketClient.newRequest("status")).exitCode() == 0);
    }
    await().untilAsserted(() -> assertChecksPassOnlyOn(ALL));
    awaitServing(ALL);
  }

  @AfterAll
  void stop() throws Exception {
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }

  @Test
  void clientsKeepTheirServersAndShareOneLimit() throws Exception {
    assertNoClientMoved();
    for (Setup setup : Setup.values()) {
      String client = unusedClient();
      sendAndAwaitSums(setup, client, 30);

      // Each balancer admits 10 at most, even if it hears nothing more from the others.
      assertThat(sendAndListAdmitting(setup, client, 90)).as("%s", setup).hasSizeBetween(10, 30);
      assertThat(visit(setup, "/", "").status()).as("another client").isEqualTo(200);
    }
  }

  @Test
  void findShowsEachBalancersCount() throws Exception {
    TestClusterMember follower = daemons.followers().get(0);
    String client = unusedClient();
    sendAndAwaitSums(Setup.L4_BALANCER, client, 30);

    String text = ctl(follower, 0, "find", client);
    ALL.forEach(name -> assertThat(text).contains("on " + name + ": http_req_rate(10000)=30,"));
    JsonNode counters = json(follower, "find", client).path("counters");
    assertThat(counters.findValuesAsText("member")).isEqualTo(ALL);
  }

  @Test
  void purgeResetsAClientsCountsOnAllBalancers() throws Exception {
    TestClusterMember follower = daemons.followers().get(0);
    String control = unusedClient();
    String client = unusedClient();
    sendAndAwaitSums(Setup.L4_BALANCER, control, 30);
    sendAndAwaitSums(Setup.L4_BALANCER, client, 30);

    // The command can outlast the rates. The control client's older rates show that they have not
    // simply decayed.
    CompletableFuture<String> purge =
        CompletableFuture.supplyAsync(
            () -> ctl(follower, 0, "purge", "--address", client, "--yes"));
    for (TestClusterMember member : daemons.members()) {
      for (String table : List.of("rates", "rates.others")) {
        await().until(() -> !hasRate(member, table, client));
        assertThat(hasRate(member, table, control)).as("%s on %s", table, member.name()).isTrue();
      }
    }
    assertThat(sendAndListAdmitting(Setup.L4_BALANCER, client, 90)).hasSize(90);
    assertThat(purge.get()).contains("haproxy rates 1");
  }

  @Test
  void statusTopAndMetricsDescribeServingBalancers() throws Exception {
    TestClusterMember follower = daemons.followers().get(0);
    awaitPassingProbes(follower);

    assertThat(ctl(follower, 0, "status"))
        .containsPattern("Serving +3 of 3 balancers: lb1, lb2, lb3; lag ")
        .contains("counters arrive from 2 of 2 other balancers", "shop passes on lb1, lb2, lb3")
        .doesNotContainIgnoringCase("standby", "failover", "take over");
    assertThat(ctl(follower, 0, "top", "--once", "--interval", "1s"))
        .contains("3 of 3 balancers", "CLIENTS")
        .containsPattern("follower +ready +serving ")
        .doesNotContainIgnoringCase("standby", "failover");
    for (JsonNode report : List.of(json(follower, "status"), json(follower, "top", "--once"))) {
      assertThat(report.path("members").findValues("balancer"))
          .hasSize(ALL.size())
          .allMatch(each -> each.path("serving").asBoolean() && each.path("lagMs").isNumber());
    }
    String metrics = site.getFromDaemon(follower, "/metrics").body();
    for (String name : ALL) {
      assertThat(metrics)
          .contains("ssyncd_balancer_serving{member=\"" + name + "\"} 1.0")
          .contains("ssyncd_balancer_lag_seconds{member=\"" + name + "\"} ");
      String probeSource = daemons.member(name).host().address();
      assertThat(showEntry(follower, "rates", probeSource)).doesNotContain("key=");
    }
  }

  @Test
  void checkPortExposesNothingButReadiness() throws Exception {
    TestClusterMember member = daemons.members().get(0);
    assertThat(site.getFromDaemon(member, "/").body()).contains("<html");
    for (String path : List.of("/", "/metrics", "/status.json", "/ready/../metrics")) {
      assertThat(check(member, path).body()).as(path).isEqualTo("ready\n");
    }
  }

  @Test
  void drillLetsEachBalancerLead() throws Exception {
    TestClusterMember leader = daemons.awaitLeader();
    awaitPassingProbes(leader);

    String text = ctl(leader, 0, "drill", "--yes");
    ALL.forEach(name -> assertThat(text).containsPattern(name + " +passed +1 "));
    assertThat(text).doesNotContainIgnoringCase("standby");
    awaitHealthy();
    JsonNode result = json(daemons.followers().get(0), "drill", "--yes");
    assertThat(result.path("activeActive").asBoolean()).isTrue();
    assertThat(result.findValuesAsText("result")).hasSize(1 + ALL.size()).containsOnly("passed");
    assertThat(daemons.awaitLeader()).isSameAs(leader);
    assertNoClientMoved();
  }

  @Test
  void maintenanceWithdrawsOneBalancer() throws Exception {
    for (TestClusterMember member : List.of(daemons.followers().get(0), daemons.awaitLeader())) {
      ctl(member, 0, "maintenance", "on");
      try {
        awaitServing(allBut(member));
        assertNoClientMoved();
        TestClusterMember other = daemons.awaitLeader();
        assertThat(ctl(other, 1, "status"))
            .contains("2 of 3 balancers")
            .containsPattern(member.name() + " .* WITHDRAWN");
        assertThat(site.getFromDaemon(other, "/metrics").body())
            .contains("ssyncd_balancer_serving{member=\"" + member.name() + "\"} 0.0");
      } finally {
        ctl(member, 0, "maintenance", "off");
      }
      awaitHealthy();
    }
  }

  @Test
  void statusPageShowsAWithdrawnBalancer() throws Exception {
    assumeTrue(Browser.isInstalled(), "Chromium is not installed");
    TestClusterMember leader = daemons.awaitLeader();
    TestClusterMember follower = daemons.followers().get(0);
    try (Browser browser = network.namespaceOf(leader).callInNamespace(() -> new Browser(dir))) {
      String shows = "/%s/.test(document.body?.innerText)";
      browser.openPageAndAwaitCondition(
          URI.create("http://127.0.0.1:7780/"), shows.formatted("Serving\\s+3 of 3"));
      log.info("The page shows:\n{}", browser.evaluate("document.body.innerText").asText());
      ctl(follower, 0, "maintenance", "on");
      try {
        browser.awaitJavaScriptCondition(shows.formatted("Serving\\s+2 of 3"));
        assertThat(browser.documentHtml()).contains(">withdrawn<");
      } finally {
        ctl(follower, 0, "maintenance", "off");
      }
    }
  }

  @Test
  void blockedVrrpIsReportedAndWithdrawsNoBalancer() throws Exception {
    TestClusterMember leader = daemons.awaitLeader();
    await()
        .during(Duration.ofSeconds(8))
        .until(() -> !leader.status().orElseThrow().path("warnings").toString().contains("VRRP"));
    site.setVrrpBlocked(true);
    try {
      for (String name : ALL) {
        await()
            .until(() -> leader.status().toString().contains(name + " does not receive the VRRP"));
      }
      assertThat(ctl(leader, 1, "status")).contains("vrrp-not-received", "3 of 3 balancers");
      assertThat(ctl(leader, 1, "drill", "--yes", "-o", "json")).contains("does not receive VRRP");
    } finally {
      site.setVrrpBlocked(false);
    }
    awaitHealthy();
  }

  @Test
  void keepalivedWithoutTheCheckOfMaintenanceModeGetsANotice() throws Exception {
    TestClusterMember member = daemons.awaitLeader();
    assertThat(member.hasWarning("keepalived-unguarded")).isFalse();

    site.reloadKeepalived(member, text -> text.replace("        in_service\n", ""));
    await().until(() -> member.hasWarning("keepalived-unguarded"));
    assertThat(ctl(member, 0, "status", "-o", "json")).contains("in_service and haproxy_works");

    site.reloadKeepalived(member, text -> text);
    await().until(() -> !member.hasWarning("keepalived-unguarded"));
  }

  @Test
  void deadHaproxyIsWithdrawn() throws Exception {
    TestClusterMember leader = daemons.awaitLeader();
    TestClusterMember follower = daemons.followers().get(0);
    site.haproxy(leader).close();
    try {
      awaitServing(allBut(leader));
      assertNoClientMoved();
      await().until(() -> site.getFromDaemon(leader, "/ready").status() == 503);
      await().untilAsserted(() -> assertThat(ctl(follower, 1, "status")).contains("WITHDRAWN"));
      daemons
          .members()
          .forEach(each -> WarningsOutput.awaitOneGroupForStoppedHaproxy(each, leader));
    } finally {
      site.startHaproxy(leader);
    }
    awaitServing(ALL);
    assertNoClientMoved();
  }

  @Test
  void lostQuorumWithdrawsNoBalancerButMaintenanceDoes() throws Exception {
    TestClusterMember follower = daemons.followers().get(0);
    site.setClusterPortBlocked(true);
    try {
      for (TestClusterMember member : daemons.members()) {
        await().until(() -> check(member, "/ready?quorum").status() == 503);
      }
      assertAllKeepServing();
      assertThat(ctl(follower, 2, "status")).contains("commits no changes");

      ctl(follower, 0, "maintenance", "on");
      awaitServing(allBut(follower));
      ctl(follower, 0, "maintenance", "off");
      awaitServing(ALL);
    } finally {
      site.setClusterPortBlocked(false);
    }
  }

  @Test
  void balancerWithHungDaemonLosesTheUpstreamsClientsFirstAndItsVipLater() throws Exception {
    TestClusterMember leader = daemons.awaitLeader();
    leader.suspend();
    try {
      await().untilAsserted(() -> assertServing(Setup.L4_BALANCER, allBut(leader)));
      assertServing(Setup.KEEPALIVED, ALL);
      assertLimitsOwnTraffic(Setup.KEEPALIVED, List.of(leader.name()));
      await()
          .atMost(DaemonCluster.TIMEOUT.plus(VIP_GRACE))
          .untilAsserted(() -> assertServing(allBut(leader)));
      assertNoClientMoved();
    } finally {
      leader.resume();
    }
  }

  @Test
  void daemonsRestartMovesNoVipAndNoNewClientOfTheUpstreamBalancer() throws Exception {
    TestClusterMember member = daemons.followers().get(0);
    String keepalivedLog = site.readKeepalivedLog(member);
    CompletableFuture<Void> restart =
        CompletableFuture.runAsync(
            () -> {
              member.stop();
              member.start();
              await().until(() -> check(member, "/ready").status() == 200);
            });
    while (!restart.isDone()) {
      assertDaemonDoesNotRefuse(member);
      String cookie = "restart-" + requestCount;
      String server = visit(Setup.L4_BALANCER, "/login?" + cookie, "").server();
      for (String name : allBut(member)) {
        HaproxyProcess haproxy = site.haproxy(daemons.member(name));
        await()
            .atMost(Duration.ofSeconds(10))
            .until(() -> haproxy.command("show table shop key " + cookie).contains(" key="));
      }
      for (int i = 0; i < ALL.size(); i++) {
        assertThat(visit(Setup.L4_BALANCER, "/", cookie).server()).isEqualTo(server);
      }
    }
    restart.join();
    assertThat(member.readDaemonLog()).contains("for the upstream balancer to withdraw");
    assertThat(site.readKeepalivedLog(member).substring(keepalivedLog.length()))
        .doesNotContain("balancer_ready", "Entering");
  }

  /** The haproxy.cfg of release 1.3.0 would pass a 503 on to keepalived. */
  private void assertDaemonDoesNotRefuse(TestClusterMember member) throws Exception {
    try {
      assertThat(site.getFromDaemon(member, "/ready").status()).isEqualTo(200);
    } catch (IOException e) {
      log.debug("The daemon is between its stop and its start: {}", e.toString());
    }
  }

  @Test
  void upstreamExampleServesWhileAllHaproxysWaitForTheirDaemons() throws Exception {
    daemons.killAll();
    daemons.members().forEach(member -> site.haproxy(member).close());
    try {
      await().until(() -> !isServed(Setup.L4_BALANCER));
      for (TestClusterMember member : daemons.members()) {
        site.startHaproxy(member);
      }
      await().untilAsserted(() -> assertServing(Setup.L4_BALANCER, ALL));
      await().during(DETECTION_TIME).until(() -> isServed(Setup.L4_BALANCER));
      assertChecksPassOnlyOn(List.of());
    } finally {
      daemons.start();
    }
    awaitHealthy();
    assertNoClientMoved();
  }

  private boolean isServed(Setup setup) throws Exception {
    try {
      return visit(setup, "/", "").status() == 200;
    } catch (IOException closed) {
      return false;
    }
  }

  @Test
  void haproxyThatStartsBeforeItsDaemonGetsNoClientsUntilItIsFilled() throws Exception {
    TestClusterMember member = daemons.followers().get(0);
    member.kill();
    site.haproxy(member).close();
    try {
      awaitServing(allBut(member));
      // Retries hide a dead balancer from the clients before its check has failed.
      await().until(() -> site.isWithdrawnUpstream(member));
      site.startHaproxy(member);
      assertKeepServing(allBut(member));
    } finally {
      member.start();
    }
    await().until(() -> check(member, "/ready").status() == 200);
    assertThat(site.haproxy(member).entryCount("shop"))
        .isGreaterThanOrEqualTo(serverByCookie.size());
    awaitServing(ALL);
    assertNoClientMoved();
  }

  @Test
  void removedOrUnjoinedHostGetsNoClientsUntilItIsAdded() throws Exception {
    TestClusterMember leader = daemons.awaitLeader();
    TestClusterMember member = daemons.followers().get(0);
    ctl(leader, 0, "member", "remove", member.name());
    try {
      await().until(() -> site.getFromDaemon(member, "/ready").text().contains("rank: 1"));
      awaitServing(allBut(member));

      member.kill();
      member.deleteDataDirectory();
      member.start();
      await()
          .until(
              () -> {
                Response response = site.getFromDaemon(member, "/ready");
                assertThat(response.status()).isEqualTo(503);
                // This rank has no time limit.
                return response.text().contains("rank: 1");
              });
      assertKeepServing(allBut(member));
    } finally {
      ctl(leader, 0, "member", "add", member.name(), member.raftHostAndPort());
    }
    awaitHealthy();
    assertNoClientMoved();
  }

  @Test
  void balancersKeepServingAndLimitingWithAllDaemonsKilled() throws Exception {
    daemons.killAll();
    try {
      assertAllKeepServing();
      for (Setup setup : Setup.values()) {
        assertLimitsOwnTraffic(setup, ALL);
      }
    } finally {
      daemons.start();
    }
    // Daemons that start together must not move a VIP, or leave the upstream balancer without a
    // target.
    await()
        .until(
            () -> {
              assertServing(Setup.KEEPALIVED, ALL);
              assertThat(visit(Setup.L4_BALANCER, "/", "").status()).isEqualTo(200);
              return daemons.statuses().stream()
                      .filter(its -> its.path("quorum").asBoolean())
                      .count()
                  == ALL.size();
            });
    awaitHealthy();
    assertAllKeepServing();
  }

  @Test
  void differentModesRaiseAWarning() throws Exception {
    TestClusterMember leader = daemons.awaitLeader();
    TestClusterMember follower = daemons.followers().get(0);
    follower.replaceInConfigFile("mode = active-active", "mode = active-standby");
    try {
      ctl(follower, 0, "reload");
      for (TestClusterMember member : List.of(leader, follower)) {
        daemons.awaitThat("the warning", () -> member.hasWarning("haproxy-mode-differs"));
      }
      assertThat(ctl(leader, 1, "status")).contains("haproxy-mode-differs", "standby mode");
    } finally {
      follower.replaceInConfigFile("mode = active-standby", "mode = active-active");
      ctl(follower, 0, "reload");
    }
  }

  /** Runs last, because the file set stays faulty. */
  @Test
  @Order(Integer.MAX_VALUE)
  void faultyFileSetWithdrawsNoBalancer() throws Exception {
    daemons.killAll();
    for (TestClusterMember member : daemons.members()) {
      Files.writeString(Files.createDirectories(shopFiles(member)).resolve("index.html"), "shop");
      Files.writeString(
          member.configFile(),
          "ssyncd.files.sets.web { path = \"%s\", check = [/bin/true], reload = [/bin/true] }\n"
              .formatted(dir.resolve("web/shop")),
          StandardOpenOption.APPEND);
    }
    TestClusterMember leader = daemons.start().awaitLeader();
    await().untilAsserted(() -> ctl(leader, 0, "files", "write", "web"));
    awaitHealthy();
    TestClusterMember follower = daemons.followers().get(0);
    Files.move(shopFiles(follower), shopFiles(follower).resolveSibling("gone"));
    daemons.awaitThat("a missing directory", () -> follower.hasWarning("files-shrunk"));

    assertAllKeepServing();
    assertThat(ctl(follower, 1, "status")).contains("3 of 3 balancers");
  }

  private Path shopFiles(TestClusterMember member) {
    return dir.resolve(member.name() + "-files/shop");
  }

  private static ConditionFactory await() {
    return Awaitility.await()
        .pollInSameThread()
        .atMost(DaemonCluster.TIMEOUT)
        .ignoreExceptionsInstanceOf(IOException.class);
  }

  private static List<String> allBut(TestClusterMember member) {
    return ALL.stream().filter(name -> !name.equals(member.name())).toList();
  }

  private String unusedClient() {
    return ActiveGuideSite.clientAddress(nextUnusedClient++);
  }

  private Response visit(Setup setup, String path, String cookie) throws Exception {
    String client = ActiveGuideSite.clientAddress(++requestCount % ORDINARY_CLIENTS);
    return site.get(client, setup.address(requestCount), 80, path, cookie);
  }

  private Response check(TestClusterMember member, String path) throws Exception {
    return site.get(ActiveGuideSite.clientAddress(0), member.host().address(), 8404, path, "");
  }

  private void awaitServing(List<String> balancers) {
    await().untilAsserted(() -> assertServing(balancers));
  }

  private void assertServing(List<String> balancers) throws Exception {
    for (Setup setup : Setup.values()) {
      assertServing(setup, balancers);
    }
  }

  private void assertServing(Setup setup, List<String> balancers) throws Exception {
    Set<String> reached = new TreeSet<>();
    for (int i = 0; i < 2 * ALL.size(); i++) {
      reached.add(visit(setup, "/", "").balancer());
    }
    assertThat(reached).as("balancers behind %s", setup).containsExactlyElementsOf(balancers);
  }

  private void assertChecksPassOnlyOn(List<String> balancers) throws Exception {
    for (TestClusterMember member : daemons.members()) {
      assertThat(check(member, "/ready").status())
          .as("/ready of %s", member.name())
          .isEqualTo(balancers.contains(member.name()) ? 200 : 503);
    }
  }

  private void assertAllKeepServing() throws Exception {
    assertKeepServing(ALL);
  }

  private void assertKeepServing(List<String> balancers) throws Exception {
    // A failed request or assertion ends the wait at once, instead of restarting the period.
    Awaitility.await()
        .pollInSameThread()
        .atMost(DaemonCluster.TIMEOUT)
        .during(DETECTION_TIME)
        .until(
            () -> {
              assertChecksPassOnlyOn(balancers);
              assertServing(balancers);
              return true;
            });
    assertNoClientMoved();
  }

  /** Each client visits all serving balancers, in an order that round robin cannot match. */
  private void assertNoClientMoved() throws Exception {
    List<String> cookies = new ArrayList<>(serverByCookie.keySet());
    for (Setup setup : Setup.values()) {
      Collections.shuffle(cookies, random);
      for (String cookie : cookies) {
        for (int i = 0; i < ALL.size(); i++) {
          Response response = visit(setup, "/", cookie);
          assertThat(response.server())
              .as("%s behind %s: %s", cookie, setup, response.text())
              .isEqualTo(serverByCookie.get(cookie));
        }
      }
    }
  }

  private void assertLimitsOwnTraffic(Setup setup, List<String> balancers) throws Exception {
    List<String> admitting = sendAndListAdmitting(setup, unusedClient(), ALL.size() * (LIMIT + 10));
    for (String name : balancers) {
      assertThat(Collections.frequency(admitting, name)).as("%s, %s", setup, name).isEqualTo(LIMIT);
    }
  }

  /** Returns the balancer of each request that passed the limit. */
  private List<String> sendAndListAdmitting(Setup setup, String client, int count)
      throws Exception {
    List<String> admitting = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      Response response = site.get(client, setup.address(i), 80, "/", "");
      assertThat(response.status()).isIn(200, 429);
      if (response.status() == 200) {
        admitting.add(response.balancer());
      }
    }
    return admitting;
  }

  private void sendAndAwaitSums(Setup setup, String client, int perBalancer) throws Exception {
    int total = perBalancer * ALL.size();
    assertThat(sendAndListAdmitting(setup, client, total)).hasSize(total);
    for (TestClusterMember member : daemons.members()) {
      await()
          .untilAsserted(
              () ->
                  assertThat(showEntry(member, "rates.others", client))
                      .contains("http_req_rate(10000)=" + (total - perBalancer)));
    }
  }

  private boolean hasRate(TestClusterMember member, String table, String key) throws IOException {
    String entry = showEntry(member, table, key);
    return entry.contains("http_req_rate") && !entry.contains("http_req_rate(10000)=0");
  }

  private String showEntry(TestClusterMember member, String table, String key) throws IOException {
    return site.haproxy(member).command("show table " + table + " key " + key);
  }

  private void awaitPassingProbes(TestClusterMember member) {
    await()
        .untilAsserted(
            () ->
                assertThat(member.status().orElseThrow().path("probes").findValuesAsText("state"))
                    .containsExactly("passing", "passing", "passing"));
  }

  private static String ctl(TestClusterMember member, int exitCode, String... args) {
    ExitCodeAndOutput result = member.runCtl(args);
    String output = result.stdout() + result.stderr();
    log.info("{}$ ssyncdctl {}\n{}", member.name(), String.join(" ", args), output);
    assertThat(result.exitCode()).as("%s: %s", List.of(args), output).isEqualTo(exitCode);
    return result.stdout();
  }

  private static JsonNode json(TestClusterMember member, String... args) throws IOException {
    List<String> command = new ArrayList<>(List.of(args));
    command.addAll(List.of("-o", "json"));
    return new ObjectMapper().readTree(ctl(member, 0, command.toArray(String[]::new)));
  }
}
