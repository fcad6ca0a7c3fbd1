package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgException;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.system.Farms;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs the ssyncdctl commands against real daemons and checks their text and JSON output. */
@ExtendWith(ShowsLogsOnFailure.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("commands")
class ControlCommandsTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String ROW =
      "src=192.0.2.%d ttl: 64 last_seen: 4295000000 oldest_pkt: 1 4295000000\n";
  private static final String SECRET = "user:secret";

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;
  private static TestClusterMember follower;

  @BeforeAll
  static void start() throws Exception {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .disableStandbySync()
            .addFarm("f1", Farms.THREE_SERVICES)
            .addFarm(basicAuthFarm())
            .enableXtRecentReplication();
    for (String name : List.of("lb1", "lb2", "lb3")) {
      Path tables = Files.createDirectories(dir.resolve("tables-" + name));
      Files.writeString(tables.resolve("T1"), ROW.formatted(1) + ROW.formatted(2));
      spec.addMemberConfigLine(name, "recent.proc-dir = \"" + tables + "\"");
    }
    cluster = spec.build().startPounds();
    leader = cluster.start().awaitLeader();
    follower = cluster.followers().get(0);
    leader.pound("f1").simulateClientRequests("client-", 30);
    leader.pound("basic").runSimulatorCommand("request 0/0 " + SECRET);
    cluster.awaitSessionCount("f1", 30);
    cluster.awaitSessionCount("basic", 1);
    cluster.awaitThat(
        "the rows are held",
        () -> leader.status().orElseThrow().at("/sessions/recent/T1").asInt() == 2);
  }

  /** Returns a farm with HTTP basic authentication sessions, whose keys contain passwords. */
  private static Farm basicAuthFarm() throws PoundCfgException {
    Farm.SimulatedListener listener = Farm.ofSpec("basic", Farms.ONE_SERVICE).listeners().get(0);
    Farm.SimulatedService service = listener.services().get(0);
    return new Farm(
        "basic",
        List.of(
            new Farm.SimulatedListener(
                listener.address(),
                listener.port(),
                List.of(
                    new Farm.SimulatedService(
                        service.name(),
                        SimulatorSessionType.BASIC,
                        "",
                        service.ttlSeconds(),
                        service.backends())))));
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static JsonNode json(ExternalCommand.ExitCodeAndOutput result) throws IOException {
    assertThat(result.stdout()).as("%s", result).endsWith("}\n");
    return JSON.readTree(result.stdout());
  }

  /** Runs a command and validates its JSON output against the given section of the manual. */
  private static JsonNode runAndCheckSchema(String section, int exit, String... subcommand)
      throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-o", "json"));
    arguments.addAll(List.of(subcommand));
    ExternalCommand.ExitCodeAndOutput result = follower.runCtl(arguments.toArray(String[]::new));
    assertThat(result.exitCode()).as("%s", result).isEqualTo(exit);
    JsonNode document = json(result);
    JsonSchema.of(section).assertValid(document);
    return document;
  }

  @Test
  @Order(1)
  void jsonOutputOfEveryCommandMatchesTheDocumentedSchema() throws IOException {
    JsonNode status = runAndCheckSchema("status", 0, "status");
    for (String list : List.of("members[]", "sinks[]", "sources[]", "queues[]", "failovers[]")) {
      assertThat(JsonSchema.nodesAt(status, list)).as(list).isNotEmpty();
    }
    runAndCheckSchema("health", 0, "health");
    runAndCheckSchema("members", 0, "members");
    JsonNode top = runAndCheckSchema("top", 0, "top", "--interval", "1");
    assertThat(top.path("backends")).hasSizeGreaterThanOrEqualTo(7);
    assertThat(runAndCheckSchema("show http", 0, "show", "http").path("items")).hasSize(31);
    assertThat(runAndCheckSchema("show recent", 0, "show", "recent").path("items")).hasSize(2);
    runAndCheckSchema("show mode", 0, "show", "mode");
    assertThat(runAndCheckSchema("count", 0, "count", "http").path("items")).hasSize(2);
    runAndCheckSchema("count", 0, "count", "recent");
    runAndCheckSchema("write", 0, "write", "--dry-run", "http", "f1");
    assertThat(runAndCheckSchema("find", 0, "find", "client-7").path("matches")).hasSize(1);
    runAndCheckSchema("find", 1, "find", "nobody");
    assertThat(runAndCheckSchema("history", 0, "history", "client-7").path("records")).hasSize(1);
    runAndCheckSchema("history", 1, "history", "nobody");
    runAndCheckSchema("digest", 0, "digest");
    runAndCheckSchema("diff", 0, "diff", "lb1", "lb2");
    Path saved = dir.resolve("saved");
    runAndCheckSchema("snapshot save", 0, "snapshot", "save", saved.toString());
    runAndCheckSchema("snapshot show", 0, "snapshot", "show", saved.toString());
    runAndCheckSchema("support", 0, "support", dir.resolve("support.zip").toString());
    runAndCheckSchema("reload", 0, "reload");
    runAndCheckSchema("snapshot restore", 0, "snapshot", "restore", "--yes", saved.toString());
    runAndCheckSchema("snapshot abandon", 0, "snapshot", "abandon");
    runAndCheckSchema("stop", 0, "stop", "http", "basic");
    runAndCheckSchema("start", 0, "start", "http", "basic");
    runAndCheckSchema("maintenance", 0, "maintenance", "on");
    runAndCheckSchema("maintenance", 0, "maintenance", "off");
    runAndCheckSchema("error", 64, "diff", "lb1", "nobody");
    runAndCheckSchema("error", 66, "snapshot", "restore", "--yes", dir.resolve("none").toString());
    cluster.awaitLeader();
  }

  @Test
  @Order(2)
  void statusPrintsShortSummaryWithinEightyColumns() {
    cluster.awaitThat("healthy", () -> follower.runCtl("status").exitCode() == 0);

    String text = follower.runCtl("status").assertSuccess().stdout();

    assertThat(text.lines()).allSatisfy(line -> assertThat(line).hasSizeLessThan(81));
    assertThat(text)
        .startsWith("HEALTHY: ")
        .contains("Leader   " + leader.name())
        .contains("1 more member may fail")
        .containsPattern(leader.name() + " +leader +ready +\\d+ s ago")
        .doesNotContain("INGESTING", "epoch")
        .contains("http f1");
    assertThat(follower.runCtl("status", "--verbose").assertSuccess().stdout())
        .contains("INGESTING", "epoch");
    assertThat(follower.runCtl("health").assertSuccess().stdout()).isEqualTo("healthy\n");
  }

  @Test
  @Order(3)
  void topCommandPrintsPlainTextIfOutputIsNotATerminal() {
    String text = follower.runCtl("top", "--interval", "1").assertSuccess().stdout();

    assertThat(text.lines()).allSatisfy(line -> assertThat(line).hasSizeLessThan(81));
    assertThat(text).doesNotContain("\u001b").doesNotContain(SECRET);
    assertThat(text).contains("Per second: ", "http f1", "10.1.1.1", "LEADER CHANGES");
    assertThat(follower.runCtl("top", "--interval", "0").exitCode()).isEqualTo(64);
  }

  @Test
  @Order(4)
  void findCommandShowsMatchingSessionAndItsRaftLogIndex() throws IOException {
    ExternalCommand.ExitCodeAndOutput text = follower.runCtl("find", "client-7");
    assertThat(text.assertSuccess().stdout())
        .contains("http f1, port ", "key client-7", "backend ", "at log index ");
    JsonNode entry = json(follower.runCtl("-o", "json", "find", "192.0.2.1")).at("/matches/0");
    assertThat(entry.path("kind").asText()).isEqualTo("recent");
    assertThat(entry.path("scope").asText()).isEqualTo("T1");
    assertThat(entry.at("/since/index").asLong()).isPositive();

    ExternalCommand.ExitCodeAndOutput none = follower.runCtl("find", "--kind", "http", "192.0.2.1");
    assertThat(none.exitCode()).isEqualTo(1);
    assertThat(none.stderr()).contains("No record matches");
    assertThat(follower.runCtl("find", "--scope", "basic", "client-7").exitCode()).isEqualTo(1);
  }

  @Test
  @Order(5)
  void historyCommandListsChangesToASessionFromTheRaftLog() throws IOException {
    leader.pound("f1").runSimulatorCommand("request 0/0 moving");
    cluster.awaitThat("it is held", () -> follower.runCtl("find", "moving").exitCode() == 0);

    JsonNode history = json(follower.runCtl("-o", "json", "history", "moving"));

    assertThat(history.at("/log/from").asLong()).isEqualTo(1);
    JsonNode changes = history.at("/records/0/changes");
    assertThat(changes).isNotEmpty();
    JsonNode found = json(follower.runCtl("-o", "json", "find", "moving")).at("/matches/0");
    assertThat(changes.path(0).path("index")).isEqualTo(found.at("/since/index"));
    assertThat(found.at("/since/certain").asBoolean()).isTrue();
    assertThat(follower.runCtl("history", "moving").assertSuccess().stdout())
        .contains("index 1 to ", " put ", "backend ");
    assertThat(follower.runCtl("history", "--limit", "0", "moving").exitCode()).isEqualTo(64);
  }

  @Test
  @Order(6)
  void findAndHistoryHideBasicAuthPasswords() throws IOException {
    for (String subcommand : List.of("find", "history")) {
      for (String format : List.of("text", "json")) {
        ExternalCommand.ExitCodeAndOutput result =
            follower.runCtl("-o", format, subcommand, SECRET);
        assertThat(result.assertSuccess().stdout())
            .as(subcommand)
            .contains("basic")
            .doesNotContain("secret\"")
            .doesNotContain(SECRET);
      }
    }
    assertThat(follower.runCtl("find", SECRET).stdout()).contains("(secret key hidden)");
    String name =
        json(follower.runCtl("-o", "json", "find", SECRET)).at("/matches/0/name").asText();
    assertThat(follower.runCtl("find", name).assertSuccess().stdout())
        .as("by its name")
        .contains("http basic");
  }

  @Test
  @Order(7)
  void watchStreamsOnlyChangesMatchingTheFilters() throws Exception {
    try (WatchProcess puts = new WatchProcess("--op", "put", "--scope", "f1", "--count", "2");
        WatchProcess secrets = new WatchProcess("-o", "json", "--scope", "basic", "--count", "1")) {
      // A watch sees only changes made after it has started, so keep adding sessions until both
      // watches exit.
      cluster.awaitThat(
          "two watches saw what they wait for",
          () -> {
            long now = System.nanoTime();
            leader.pound("f1").runSimulatorCommand("request 0/0 watched-" + now);
            leader.pound("basic").runSimulatorCommand("request 0/0 user:hidden-" + now);
            return puts.hasEnded() && secrets.hasEnded();
          });
      List<String> lines = puts.lines();
      assertThat(lines)
          .hasSize(2)
          .allMatch(line -> line.contains(" put ") && line.contains("http f1"));
      String line = secrets.lines().get(0);
      JsonNode change = JSON.readTree(line);
      JsonSchema.of("watch").assertValid(change);
      assertThat(change.path("key").isNull()).isTrue();
      assertThat(line).doesNotContain("hidden");
    }
    assertThat(follower.runCtl("watch", "--op", "vanish").exitCode()).isEqualTo(64);
  }

  /** Runs {@code ssyncdctl watch} in a separate process. */
  private static final class WatchProcess implements AutoCloseable {
    private final Process process;

    WatchProcess(String... arguments) throws IOException {
      List<String> command = new ArrayList<>();
      command.add(UnpackedDistribution.currentBuild().ssyncdctlPath().toString());
      command.addAll(List.of("--socket", follower.controlSocket().toString(), "watch"));
      command.addAll(List.of(arguments));
      process = new ProcessBuilder(command).redirectErrorStream(true).start();
    }

    boolean hasEnded() {
      return !process.isAlive();
    }

    List<String> lines() throws IOException {
      try (BufferedReader reader = process.inputReader(StandardCharsets.UTF_8)) {
        return reader.lines().toList();
      }
    }

    @Override
    public void close() {
      process.destroyForcibly();
    }
  }

  @Test
  @Order(8)
  void drainRefusesToBreakTheQuorumUnlessForced() throws IOException {
    TestClusterMember third = cluster.followers().get(1);
    third.kill();
    cluster.awaitThat("the leader misses it", () -> leader.hasWarning("member-unreachable"));
    ExternalCommand.ExitCodeAndOutput refused = leader.runCtl("drain");
    assertThat(refused.exitCode()).as("%s", refused).isEqualTo(75);
    assertThat(refused.stderr()).contains("break the quorum", "--force");
    assertThat(leader.isAlive()).isTrue();

    third.start();
    cluster.awaitThat("all are back", () -> leader.runCtl("health").exitCode() == 0);
    ExternalCommand.ExitCodeAndOutput drained = leader.runCtl("drain");
    assertThat(drained.assertSuccess().stdout()).contains(" is serving.");
    assertThat(leader.daemonProcess().awaitExit()).isZero();
    TestClusterMember next = cluster.awaitLeader();
    assertThat(drained.stdout()).startsWith(next.name());
    assertThat(json(next.runCtl("-o", "json", "status")).at("/failovers/0/to").asText())
        .isEqualTo(next.name());

    TestClusterMember left =
        cluster.runningMembers().stream().filter(m -> m != next).findFirst().orElseThrow();
    cluster.awaitThat("it misses who was drained", () -> left.hasWarning("member-unreachable"));
    JsonNode forced = json(left.runCtl("-o", "json", "drain", "--force"));
    JsonSchema.of("drain").assertValid(forced);
    assertThat(forced.path("forced").asText()).contains("break the quorum");
    assertThat(left.daemonProcess().awaitExit()).isZero();
  }
}
