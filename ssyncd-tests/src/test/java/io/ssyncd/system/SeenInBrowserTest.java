package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.Browser;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * The status page of real daemons in a real browser; pictures are left in {@code
 * target/status-page}.
 */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class SeenInBrowserTest {
  /** A farm may be called so: it is a file's name. */
  private static final String FARM = "<img src=x onerror=a()>";

  private static final String FARM_AS_TEXT = "&lt;img src=x onerror=a()&gt;";
  private static final String ALL_THE_SAME = "All 3 members hold the same sessions.";
  private static final int PORT = 7780;
  private static final int SESSIONS = 300;
  private static final int TAB = 9;
  private static final Path PICTURES = Path.of("target", "status-page");

  @TempDir Path dir;

  @Test
  @Timeout(value = 6, unit = TimeUnit.MINUTES)
  void theClusterIsSeenHealthyDegradedAndAfterAFailover() throws IOException {
    assumeTrue(Browser.installed(), "there is a chromium");
    Files.createDirectories(PICTURES);
    List<Host> hosts = Host.onLoopback(3);
    ClusterSpec spec = ClusterSpec.in(dir).on(hosts).farm(FARM, Farms.THREE_SERVICES);
    for (int i = 0; i < hosts.size(); i++) {
      String listen = "metrics.listen = \"" + hosts.get(i).address() + ":" + PORT + "\"";
      spec.lineOf("lb" + (i + 1), listen);
    }
    try (Cluster cluster = spec.build();
        Browser browser = new Browser(dir)) {
      Member leader = cluster.startPounds().start().awaitLeader();
      leader.pound(FARM).traffic("secret-", SESSIONS);
      cluster.awaitSessions(FARM, SESSIONS);
      Member watched = cluster.followers().get(0);

      browser.open(
          page(watched), state("healthy") + " && " + says("300") + " && " + says(ALL_THE_SAME));
      browser.await("document.querySelector('tbody button') !== null"); // services come with curves
      assertThat(seen(browser, "healthy"))
          .contains(leader.name() + " leads. " + ALL_THE_SAME, FARM_AS_TEXT)
          .doesNotContain("<img", "secret-");
      whatIsNotThereIsNotSaidToBe(browser, leader);
      everyControlIsReachedAndSeen(browser);

      kill(leader);
      Member heir = cluster.awaitLeader();
      browser.await(state("degraded") + " && " + says("member-unreachable"));
      assertThat(seen(browser, "degraded"))
          .contains("No answer of " + leader.name() + ": sessions are replicated, but no other")
          .contains("What to do: ", "Check that ssyncd runs on that host");

      start(leader);
      browser.await(
          state("healthy")
              + " && "
              + says(leader.name() + " → " + heir.name())
              + " && "
              + says(ALL_THE_SAME));
      assertThat(seen(browser, "failover")).contains(heir.name() + " leads. ");

      kill(watched);
      browser.await(state("silent"));
      assertThat(seen(browser, "silent")).contains("does not answer. Below is how it was at ");
    }
  }

  private static String state(String state) {
    return "document.getElementById('state').dataset.state === '" + state + "'";
  }

  private static String says(String text) {
    return "document.body.textContent.includes('" + text + "')";
  }

  private static void whatIsNotThereIsNotSaidToBe(Browser browser, Member leader) {
    String its = "status.members.find(each => each.name === '" + leader.name() + "').lagMs = ";
    assertThat(saidIf(browser, its + "5000", "why")).endsWith(leader.name() + " is catching up.");
    assertThat(saidIf(browser, its + "null", "why")).endsWith(leader.name() + " is catching up.");
    for (Map.Entry<String, String> sink :
        Map.of(
                "IDLE", "not written yet",
                "PARTIAL", "refused some sessions",
                "VERIFIED", "1 change behind")
            .entrySet()) {
      String kept =
          "Object.assign(status.feeds[0], { ingesting: false, sink: '%s' });"
              + "status.materialise.sinks = [{ ...status.feeds[0], lagEntries: 1, paused: null }]";
      assertThat(saidIf(browser, kept.formatted(sink.getKey()), "feeds")).endsWith(sink.getValue());
    }
  }

  /** What a part of the page says if the daemon has told something else. */
  private static String saidIf(Browser browser, String told, String part) {
    return browser
        .evaluate(told + "; show(); document.getElementById('" + part + "').textContent")
        .asText();
  }

  private static void everyControlIsReachedAndSeen(Browser browser) {
    int controls = browser.evaluate("document.querySelectorAll('a, button').length").asInt();
    Set<String> reached = new LinkedHashSet<>();
    for (int i = 0; i < controls; i++) {
      browser.press("Tab", TAB);
      reached.add(browser.evaluate("document.activeElement.textContent").asText());
      assertThat(browser.evaluate("getComputedStyle(document.activeElement).outlineStyle").asText())
          .isEqualTo("solid");
    }
    assertThat(reached).hasSize(controls).contains("Last day", "metrics", "http " + FARM);
  }

  /** With its Pound, which might stay deaf otherwise. */
  private static void kill(Member member) {
    member.kill();
    member.pound(FARM).kill();
  }

  private static void start(Member member) {
    member.pound(FARM).start();
    member.start();
  }

  private static URI page(Member member) {
    return URI.create("http://" + member.host().address() + ":" + PORT + "/");
  }

  private static String seen(Browser browser, String picture) {
    browser.window(1100, 900, false);
    browser.picture(PICTURES.resolve(picture + ".png"));
    browser.window(375, 700, true);
    browser.picture(PICTURES.resolve(picture + "-phone.png"));
    assertThat(browser.evaluate("document.documentElement.scrollWidth").asInt())
        .as("as wide as a phone")
        .isEqualTo(375);
    return browser.document();
  }
}
