package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that docs/reference/metrics.md lists exactly the existing metrics, and that the alerts and
 * dashboard use no others.
 */
@ExtendWith(ShowsLogsOnFailure.class)
class MetricsPageTest {
  private static final Path TOP = Path.of("..");
  private static final Pattern NAME = Pattern.compile("\\bssyncd_[a-z_]+");

  @TempDir Path dir;

  private static Set<String> names(String text) {
    Set<String> names = new TreeSet<>();
    NAME.matcher(text).results().forEach(found -> names.add(found.group()));
    return names;
  }

  private static Set<String> documentedMetrics() throws IOException {
    return names(Files.readString(TOP.resolve("docs/reference/metrics.md")));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "prometheus/ssyncd.rules.yml",
        "prometheus/ssyncd.rules.test.yml",
        "grafana/ssyncd.json"
      })
  void alertRulesAndDashboardUseOnlyDocumentedMetrics(String file) throws IOException {
    Set<String> used = names(Files.readString(TOP.resolve("deploy").resolve(file)));

    assertThat(used).isNotEmpty();
    assertThat(documentedMetrics()).containsAll(used);
  }

  /**
   * Searches the source code, because a running daemon exports most metrics only when it has a
   * value for them.
   */
  @Test
  void everyDocumentedMetricExistsInTheSources() throws IOException {
    StringBuilder sources = new StringBuilder();
    for (String module :
        new String[] {
          "ssyncd-cli", "ssyncd-raft", "ssyncd-sources", "ssyncd-haproxy", "ssyncd-sinks"
        }) {
      try (Stream<Path> files = Files.walk(TOP.resolve(module).resolve("src/main/java"))) {
        for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
          sources.append(Files.readString(file));
        }
      }
    }

    for (String name : documentedMetrics()) {
      String base = name.replaceFirst("_total$", "");
      assertThat(
              sources.indexOf("\"" + base + "\"") >= 0
                  || sources.indexOf("\"" + base.substring("ssyncd_".length()) + "\"") >= 0)
          .as(name)
          .isTrue();
    }
  }

  @Test
  void everyAlertIsDocumented() throws IOException {
    String rules = Files.readString(TOP.resolve("deploy/prometheus/ssyncd.rules.yml"));
    String manual = Files.readString(TOP.resolve("docs/reference/metrics.md"));

    assertThat(Pattern.compile("alert: (\\w+)").matcher(rules).results().map(a -> a.group(1)))
        .hasSize(9)
        .allSatisfy(alert -> assertThat(manual).contains("| `" + alert + "` |"));
  }

  @Test
  @Tag("commands")
  @Tag("short")
  void alertRulesPassPromtoolCheckAndTests() {
    assumeTrue(ExternalCommand.findExecutable("promtool").isPresent(), "there is a promtool");
    Path rules = TOP.resolve("deploy/prometheus");

    ExternalCommand.run(rules, List.of("promtool", "check", "rules", "ssyncd.rules.yml"))
        .assertSuccess();
    ExternalCommand.run(rules, List.of("promtool", "test", "rules", "ssyncd.rules.test.yml"))
        .assertSuccess();
  }

  @Test
  @Tag("commands")
  void daemonExportsOnlyDocumentedMetrics() throws IOException, InterruptedException {
    List<Host> hosts = Host.createLoopbackHosts(1);
    String address = hosts.get(0).address() + ":7780";
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .onHosts(hosts)
            .addFarm("f1", Farms.ONE_SERVICE)
            .addConfigLine("metrics.listen = \"" + address + "\"");
    try (DaemonCluster cluster = spec.build()) {
      cluster.startPounds().start().awaitLeader();
      String scraped =
          HttpClient.newHttpClient()
              .send(
                  HttpRequest.newBuilder(URI.create("http://" + address + "/metrics")).build(),
                  BodyHandlers.ofString())
              .body();

      Set<String> exported = new TreeSet<>();
      scraped
          .lines()
          .filter(line -> line.startsWith("# TYPE "))
          .forEach(line -> exported.addAll(names(line)));
      assertThat(exported).contains("ssyncd_quorum", "ssyncd_feed_events_total");
      assertThat(documentedMetrics()).containsAll(exported);
    }
  }
}
