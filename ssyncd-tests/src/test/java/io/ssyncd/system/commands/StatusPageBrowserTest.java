package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.keepalived.VipCluster;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.Browser;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.L4Farm;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the status page of real daemons in a real browser, and saves screenshots in {@code
 * target/status-page}. To retake the manual's screenshots, run this as root in the top directory:
 *
 * <pre>
 * SSYNCD_SCREENSHOTS=$PWD/docs/operations mvn package -pl ssyncd-tests -am \
 *     -Dtest=StatusPageBrowserTest -Dssyncd.groups=commands -Dssyncd.lint.skip \
 *     -Dsurefire.failIfNoSpecifiedTests=false
 * </pre>
 */
@Tag("commands")
@ExtendWith(ShowsLogsOnFailure.class)
class StatusPageBrowserTest {
  /** A farm name that attempts HTML injection. Any valid file name can be a farm name. */
  private static final String FARM = "<img src=x onerror=a()>";

  private static final String FARM_AS_TEXT = "&lt;img src=x onerror=a()&gt;";
  private static final String ALL_THE_SAME = "All 3 members hold the same records.";
  private static final int PORT = 7780;
  private static final int SESSIONS = 300;
  private static final String MAP = "inet shop clients4";
  private static final int TAB = 9;
  private static final Path PICTURES = Path.of("target", "status-page");

  /** The environment variable that names the output directory for the manual's screenshots. */
  private static final String SCREENSHOTS = "SSYNCD_SCREENSHOTS";

  @TempDir Path dir;

  /**
   * Chromium resolves every name below {@code localhost} to loopback, so the page has the origin
   * that DNS rebinding would give it.
   */
  @Test
  void pageUnderAForeignNameCannotReadMetricsWhateverHeadersItSets() throws IOException {
    assumeTrue(Browser.isInstalled(), "there is a chromium");
    int port;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    String scrape =
        """
        Promise.all(['en', ''].map(language => fetch('/metrics', {
          referrerPolicy: 'no-referrer',
          headers: {
            'User-Agent': 'Prometheus/2.42.0',
            'X-Prometheus-Scrape-Timeout-Seconds': '10',
            'Accept-Language': language}
        }).then(response => response.status))).then(all => window.codes = all.join())
        """;
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .addConfigLine("metrics.listen = \"127.0.0.1:" + port + "\"");
    try (DaemonCluster cluster = spec.build();
        Browser browser = new Browser(dir)) {
      cluster.start().awaitLeader();
      for (String host : List.of("other.localhost", "localhost")) {
        browser.openPageAndAwaitCondition(
            URI.create("http://" + host + ":" + port + "/live"),
            "location.hostname === '" + host + "'");
        JsonNode unused = browser.evaluate(scrape);
        browser.awaitJavaScriptCondition("window.codes !== undefined");
        assertThat(browser.evaluate("window.codes").asText())
            .isEqualTo(host.equals("localhost") ? "200,200" : "403,403");
      }
    }
  }

  @Test
  @Timeout(value = 6, unit = TimeUnit.MINUTES)
  void statusPageShowsHealthyDegradedAndPostFailoverStates() throws IOException {
    assumeTrue(Browser.isInstalled(), "there is a chromium");
    Files.createDirectories(PICTURES);
    List<Host> hosts = Host.createLoopbackHosts(3);
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir).onHosts(hosts).addFarm(FARM, Farms.THREE_SERVICES);
    for (int i = 0; i < hosts.size(); i++) {
      String listen = "metrics.listen = \"" + hosts.get(i).address() + ":" + PORT + "\"";
      spec.addMemberConfigLine("lb" + (i + 1), listen);
    }
    try (DaemonCluster cluster = spec.build();
        Browser browser = new Browser(dir)) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound(FARM).simulateClientRequests("secret-", SESSIONS);
      cluster.awaitSessionCount(FARM, SESSIONS);
      TestClusterMember watched = cluster.followers().get(0);

      browser.openPageAndAwaitCondition(
          page(watched),
          state("healthy")
              + " && "
              + pageContainsScript("300")
              + " && "
              + pageContainsScript(ALL_THE_SAME));
      // The buttons that expand a farm's services appear only after the chart data has loaded.
      browser.awaitJavaScriptCondition("document.querySelector('tbody button') !== null");
      assertThat(takeScreenshotsAndReadPage(browser, "healthy"))
          .contains(leader.name() + " is the leader. " + ALL_THE_SAME, FARM_AS_TEXT)
          .doesNotContain("<img", "secret-");
      assertLaggingMembersAreNotShownInSync(browser, leader);
      assertRendersSimulatedStatuses(browser);
      assertControlsHaveVisibleKeyboardFocus(browser);

      kill(leader);
      TestClusterMember successor = cluster.awaitLeader();
      browser.awaitJavaScriptCondition(
          state("degraded") + " && " + pageContainsScript("member-unreachable"));
      assertThat(takeScreenshotsAndReadPage(browser, "degraded"))
          .contains(leader.name() + " is unreachable. Replication continues, but")
          .contains("What to do: ");
      assertThat(browser.evaluate("document.querySelector('#warnings li').textContent").asText())
          .contains(leader.name(), browser.evaluate("status.warnings[0].advice").asText());

      start(leader);
      browser.awaitJavaScriptCondition(
          state("healthy")
              + " && "
              + pageContainsScript(leader.name() + " → " + successor.name())
              + " && "
              + pageContainsScript(ALL_THE_SAME));
      assertThat(takeScreenshotsAndReadPage(browser, "failover"))
          .contains(successor.name() + " is the leader. ");

      kill(watched);
      browser.awaitJavaScriptCondition(state("silent"));
      assertThat(takeScreenshotsAndReadPage(browser, "silent"))
          .contains("does not respond. The data below is from ");
    }
  }

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void statusPageCountsAllRecordKindsAndShowsVipHolderAcrossFailover() throws Exception {
    assumeTrue(Browser.isInstalled(), "chromium is installed");
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is installed");
    String manual = System.getenv(SCREENSHOTS);
    Files.createDirectories(PICTURES);
    Path pictures = manual == null ? PICTURES : Path.of(manual);
    try (VipCluster balancers =
        new VipCluster(
            dir,
            "vip-follows-leader.conf",
            "promotion.gate = strict",
            "nft { enabled = true, maps = [\"" + MAP + "\"] }",
            "metrics.listen = \"127.0.0.1:" + PORT + "\"")) {
      BalancerNetwork network = balancers.network();
      for (NetworkNamespace balancer : network.namespaces()) {
        balancer.run("sysctl", "-qw", "net.ipv4.ip_forward=1");
        L4Farm.loadNftRules(balancer, Path.of("..", "deploy", "examples", "nftables-farm.nft"));
      }
      balancers.start();
      TestClusterMember leader = balancers.awaitServingLeader();
      TestClusterMember watched = balancers.cluster().followers().get(1);
      try (Browser browser = network.namespaceOf(watched).callInNamespace(() -> new Browser(dir))) {
        addElements(network.namespaceOf(leader), 0);
        browser.openPageAndAwaitCondition(
            URI.create("http://127.0.0.1:" + PORT + "/"), state("healthy"));
        awaitRecords(browser, 100);
        assertThat(browser.evaluate(summary("VIP holder")).asText()).isEqualTo(leader.name());
        assertThat(row(browser, leader))
            .containsEntry("Holds VIP", "yes")
            .containsEntry("Readiness", "ready")
            .hasEntrySatisfying("Version", text -> assertThat(text).matches("\\d+\\.\\d+\\.\\d+.*"))
            .hasEntrySatisfying("Uptime", text -> assertThat(text).matches("[\\d.]+ (s|min)"));
        assertThat(row(browser, watched)).containsEntry("Holds VIP", "no");

        Files.writeString(
            network.namespaceOf(leader).recentTablesDirectory().resolve(VipCluster.TABLE),
            "+203.0.113.1");
        // The screenshot for the manual needs more chart samples than the assertions do.
        int rounds = manual == null ? 1 : 4;
        for (int round = 1; round <= rounds; round++) {
          leader.pound(VipCluster.FARM).simulateClientRequests("secret-" + round + "-", SESSIONS);
          addElements(network.namespaceOf(leader), round);
          awaitRecords(browser, 101 + round * (SESSIONS + 100));
        }
        assertThat(browser.documentHtml())
            .contains(" Pound sessions", "1 xt_recent entry", " nftables elements", "backend 0x200")
            .doesNotContain("secret-", "203.0.113.1", "10.9.0.");

        balancers.crashHost(leader);
        TestClusterMember successor = balancers.cluster().awaitLeader();
        browser.awaitJavaScriptCondition(summary("VIP holder") + " === '" + successor.name() + "'");
        browser.awaitJavaScriptCondition(
            "status.members.some(member => member.lastContactMs >= 10000)");
        assertThat(browser.evaluate("document.querySelector('tr.down th').textContent").asText())
            .startsWith(leader.name());
        assertThat(row(browser, leader))
            .containsEntry("Holds VIP", "unknown")
            .containsEntry("Uptime", "–")
            .hasEntrySatisfying(
                "Last contact", text -> assertThat(text).matches("\\d+ (s|min) ago"));
        takeScreenshotsAndReadPage(browser, "vip-degraded");
        browser.setViewport(375, 700, true);
        browser.saveScreenshot(
            pictures.resolve("status-page-phone.png"), bottomOf(browser, "members"));

        balancers.bootHost(leader);
        browser.awaitJavaScriptCondition(state("healthy"));
        addElements(network.namespaceOf(balancers.awaitServingLeader()), rounds + 1);
        awaitRecords(browser, 201 + rounds * (SESSIONS + 100));
        browser.awaitJavaScriptCondition(
            state("healthy") + " && " + pageContainsScript(ALL_THE_SAME));
        browser.setViewport(1100, 900, false);
        browser.saveScreenshot(pictures.resolve("status-page.png"), bottomOf(browser, "failovers"));
        assertThat(takeScreenshotsAndReadPage(browser, "vip-healthy"))
            .doesNotContain("class=\"down\"");
      }
    }
  }

  /** Adds 100 clients to the nftables map. Each batch has its own addresses. */
  private static void addElements(NetworkNamespace balancer, int batch)
      throws IOException, InterruptedException {
    String elements =
        IntStream.rangeClosed(1, 100)
            .mapToObj(i -> "10.9.%d.%d : 0x20%d".formatted(batch, i, i % 2))
            .collect(Collectors.joining(", ", "{ ", " }"));
    balancer.run("nft", "add element", MAP, elements);
  }

  /** Waits until both the summary and the last point of the chart show the given record count. */
  private static void awaitRecords(Browser browser, int count) {
    browser.awaitJavaScriptCondition(summary("Records") + " === count(" + count + ")");
    browser.awaitJavaScriptCondition(
        "document.querySelector('#total svg')?.getAttribute('aria-label').endsWith(' ' + count("
            + count
            + "))");
  }

  /** Returns JavaScript that reads the value under a heading of the page's summary. */
  private static String summary(String heading) {
    return "[...document.querySelectorAll('dt')].find(each => each.textContent === '"
        + heading
        + "')?.nextSibling.firstChild.textContent";
  }

  /** Returns a member's row of the members table as a map from column heading to cell text. */
  private static Map<String, String> row(Browser browser, TestClusterMember member) {
    JsonNode rows =
        browser.evaluate(
            "[...at('members').rows].map(row => [...row.cells].map(cell => cell.textContent))");
    Map<String, String> cells = new HashMap<>();
    for (JsonNode row : rows) {
      if (row.path(0).asText().startsWith(member.name())) {
        for (int i = 0; i < row.size(); i++) {
          cells.put(rows.path(0).path(i).asText(), row.path(i).asText());
        }
      }
    }
    return cells;
  }

  /**
   * Returns the page height in pixels down to just below the section that contains the given
   * element.
   */
  private static int bottomOf(Browser browser, String id) {
    return browser
        .evaluate(
            "at('" + id + "').closest('section').getBoundingClientRect().bottom + scrollY + 10")
        .asInt();
  }

  private static void assertRendersSimulatedStatuses(Browser browser) {
    assertThat(textAfterScript(browser, "status.records = { custom: 7, nft: 1 }", "answers"))
        .contains("Records8", "7 custom records", "1 nftables element")
        .doesNotContain("VIP holder");
    assertThat(
            textAfterScript(
                browser,
                "status.members[0].holdsVip = status.members[2].holdsVip = true",
                "answers"))
        .contains("VIP holderlb1, lb3");
    assertThat(
            textAfterScript(
                browser,
                "status.members.forEach(each => each.holdsVip = false); status.keepalived.vip ="
                    + " 'elsewhere'",
                "answers"))
        .contains("VIP holderNone");
    String unready =
        "Object.assign(status.members[0], { release: null, readiness: { state: 'not-ready',"
            + " subjects: [{ subject: 'nft', state: 'not-ready', reason: '<b>no map' }] } })";
    assertThat(textAfterScript(browser, unready, "members"))
        .contains("not readynft: <b>no map", "unknown");
    String shared =
        "status.directories = [{ name: '<img src=x>', state: '<b>odd', files: 1200, toFetch: 3,"
            + " unpublished: 4, conflicts: 5, failed: 6 }]";
    assertThat(textAfterScript(browser, shared, "directories"))
        .endsWith("<img src=x><b>odd1,2003456");
    String noProxy = "status.hasClientPath = false";
    assertThat(textAfterScript(browser, noProxy, "answers")).doesNotContain("Path to clients");
    assertThat(textAfterScript(browser, noProxy, "members")).doesNotContain("Holds VIP");
    browser.awaitJavaScriptCondition(pageContainsScript(ALL_THE_SAME));
  }

  private static String state(String state) {
    return "document.getElementById('state').dataset.state === '" + state + "'";
  }

  private static String pageContainsScript(String text) {
    return "document.body.textContent.includes('" + text + "')";
  }

  private static void assertLaggingMembersAreNotShownInSync(
      Browser browser, TestClusterMember leader) {
    String its = "status.members.find(each => each.name === '" + leader.name() + "').lagMs = ";
    assertThat(textAfterScript(browser, its + "5000", "why"))
        .endsWith(leader.name() + " is catching up.");
    assertThat(textAfterScript(browser, its + "null", "why"))
        .endsWith(leader.name() + " is catching up.");
    for (Map.Entry<String, String> sink :
        Map.of(
                "IDLE", "has not completed yet",
                "PARTIAL", "some records were rejected",
                "VERIFIED", "1 log entry behind")
            .entrySet()) {
      String kept =
          "Object.assign(status.feeds[0], { ingesting: false, sink: '%s' });"
              + "status.materialise.sinks = [{ ...status.feeds[0], lagEntries: 1, paused: null }]";
      assertThat(textAfterScript(browser, kept.formatted(sink.getKey()), "feeds"))
          .endsWith(sink.getValue());
    }
  }

  /**
   * Runs a script that alters the status data, renders the page again, and returns the text of the
   * given element.
   */
  private static String textAfterScript(Browser browser, String script, String part) {
    return browser
        .evaluate(script + "; show(); document.getElementById('" + part + "').textContent")
        .asText();
  }

  private static void assertControlsHaveVisibleKeyboardFocus(Browser browser) {
    int controls = browser.evaluate("document.querySelectorAll('a, button').length").asInt();
    Set<String> reached = new LinkedHashSet<>();
    for (int i = 0; i < controls; i++) {
      browser.pressKey("Tab", TAB);
      reached.add(browser.evaluate("document.activeElement.textContent").asText());
      assertThat(browser.evaluate("getComputedStyle(document.activeElement).outlineStyle").asText())
          .isEqualTo("solid");
    }
    assertThat(reached).hasSize(controls).contains("Last day", "metrics", "http " + FARM);
  }

  /**
   * Kills the daemon and its Pound, because Pound may stop sending session events permanently after
   * a failed send.
   */
  private static void kill(TestClusterMember member) {
    member.kill();
    member.pound(FARM).kill();
  }

  private static void start(TestClusterMember member) {
    member.pound(FARM).start();
    member.start();
  }

  private static URI page(TestClusterMember member) {
    return URI.create("http://" + member.host().address() + ":" + PORT + "/");
  }

  private static String takeScreenshotsAndReadPage(Browser browser, String picture) {
    browser.setViewport(1100, 900, false);
    browser.saveScreenshot(PICTURES.resolve(picture + ".png"));
    browser.setViewport(375, 700, true);
    browser.saveScreenshot(PICTURES.resolve(picture + "-phone.png"));
    assertThat(browser.evaluate("document.documentElement.scrollWidth").asInt())
        .as("as wide as a phone")
        .isEqualTo(375);
    return browser.documentHtml();
  }
}
