package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.system.FarmStatusJson;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.PoundSimulatorProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests the report and exit code of {@code ssyncdctl write}. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
@Tag("short")
class WriteTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int GOOD = 9_990;

  @TempDir Path dir;
  private DaemonCluster cluster;
  private PoundSimulatorProcess other;

  @AfterEach
  void stop() {
    if (other != null) {
      other.close();
    }
    if (cluster != null) {
      cluster.close();
    }
  }

  /**
   * The follower's pound.cfg lacks one service, disables one backend, and has a different address
   * for another backend.
   */
  @Test
  void writeCommandSkipsAndReportsSessionsThatDoNotMatchPoundConfig() throws Exception {
    cluster =
        ClusterSpec.inDirectory(dir)
            .disableStandbySync()
            .addFarm("f1", "2x86400,3x86400,2x86400")
            .build();
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    List<String> refused = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      refused.add(add(leader, 2, "no-service-" + i, i % 2));
    }
    for (int i = 0; i < 3; i++) {
      refused.add(add(leader, 1, "disabled-" + i, 1));
      refused.add(add(leader, 1, "moved-" + i, 2));
    }
    for (int i = 0; i < GOOD; i++) {
      add(leader, 0, "good-" + i, i % 2);
    }
    cluster.awaitSessionCount("f1", GOOD + refused.size());
    TestClusterMember follower = cluster.followers().get(0);
    follower.pound("f1").kill();
    Farm changed = withChangedBackends(Farm.ofSpec("f1", "2x86400,3x86400"));
    other = PoundSimulatorProcess.start(follower.poundSocket("f1").getParent(), changed);
    cluster.awaitThat(
        "it is connected", () -> FarmStatusJson.of(follower, "f1").path("connected").asBoolean());

    ExternalCommand.ExitCodeAndOutput text = follower.runCtl("write", "http");
    JsonNode report = JSON.readTree(follower.runCtl("-o", "json", "write", "http").stdout());

    assertThat(text.exitCode()).isEqualTo(65);
    assertThat(text.stdout()).isEqualTo("error writing http session data\n");
    assertThat(text.stderr())
        .contains("9990 written", "10 refused")
        .contains("refused, unknown-service: 4")
        .contains("refused, disabled-backend: 3")
        .contains("refused, unknown-backend: 3");
    JsonNode scope = report.path("scopes").path(0);
    assertThat(scope.path("unchanged").asInt()).isEqualTo(GOOD);
    assertThat(scope.path("applied").asInt()).isZero();
    assertThat(scope.path("refused").asInt()).isEqualTo(refused.size());
    assertThat(namesIn(scope)).isEqualTo(names(follower, refused));
    assertThat(text.stderr()).doesNotContain("no-service-").doesNotContain("moved-");
    assertThat(other.isAlive()).isTrue();
    assertThat(other.sessions()).filteredOn(s -> s.lastAccess() != 1).hasSize(GOOD);
  }

  private static String add(TestClusterMember member, int service, String key, int backend) {
    member.pound("f1").runSimulatorCommand("add 0/" + service + " " + key + " " + backend);
    return key;
  }

  private static Farm withChangedBackends(Farm farm) {
    Farm.SimulatedListener listener = farm.listeners().get(0);
    Farm.SimulatedService second = listener.services().get(1);
    List<Farm.SimulatedBackend> backends = new ArrayList<>(second.backends());
    Farm.SimulatedBackend one = backends.get(1);
    backends.set(1, new Farm.SimulatedBackend(one.address(), one.port(), one.priority(), true));
    backends.set(2, Farm.SimulatedBackend.of("10.9.9.9", 80));
    Farm.SimulatedService replaced =
        new Farm.SimulatedService(
            second.name(), second.type(), second.id(), second.ttlSeconds(), backends);
    return new Farm(
        farm.name(),
        List.of(
            new Farm.SimulatedListener(
                listener.address(),
                listener.port(),
                List.of(listener.services().get(0), replaced))));
  }

  /** Returns the hashed key names of the example sessions in a write report. */
  private static Set<String> namesIn(JsonNode scope) {
    return StreamSupport.stream(scope.path("examples").spliterator(), false)
        .map(JsonNode::asText)
        .map(example -> example.replaceFirst(".* session (\\w+).*", "$1"))
        .collect(Collectors.toSet());
  }

  /** Returns the hashed names of the given session keys, as listed by {@code show --reveal}. */
  private static Set<String> names(TestClusterMember member, List<String> keys) throws Exception {
    JsonNode shown =
        JSON.readTree(
            member.runCtl("-o", "json", "show", "http", "--reveal").assertSuccess().stdout());
    return StreamSupport.stream(shown.path("items").spliterator(), false)
        .filter(session -> keys.contains(session.path("key").asText()))
        .map(session -> session.path("name").asText())
        .collect(Collectors.toSet());
  }

  @Test
  void restartedMemberRestoresSessionsFromItsLogWithoutQuorum() throws Exception {
    cluster =
        ClusterSpec.inDirectory(dir)
            .disableStandbySync()
            .setMemberNames("lb1", "lb2")
            .addFarm("f1", Farms.LONG_TTL)
            .build();
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    leader.pound("f1").simulateClientRequests("client-", 100);
    cluster.awaitSessionCount("f1", 100);
    TestClusterMember alone = cluster.followers().get(0);
    cluster.killAll();
    alone.start();
    cluster.awaitThat("it answers", () -> alone.runCtl("status").exitCode() == 2);

    assertThat(alone.pound("f1").sessions()).isEmpty();

    alone.runCtl("write", "--last-known", "http").assertSuccess();

    assertThat(alone.pound("f1").sessions()).hasSize(100).isEqualTo(leader.pound("f1").sessions());
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> assertThat(alone.keepalivedTrackFile()).hasContent("50"));
  }

  @Test
  void restoringSessionsFailsOnAMemberThatNeverHadAQuorum() throws Exception {
    cluster = ClusterSpec.inDirectory(dir).addFarm("f1", Farms.LONG_TTL).build();
    TestClusterMember alone = cluster.startPounds().members().get(0);
    alone.start();
    cluster.awaitThat("a status response", () -> alone.runCtl("status").exitCode() == 2);

    ExternalCommand.ExitCodeAndOutput text = alone.runCtl("write", "--last-known", "http");
    JsonNode report =
        JSON.readTree(alone.runCtl("-o", "json", "write", "--last-known", "http").stdout());

    assertThat(text.exitCode()).isEqualTo(75);
    assertThat(text.stdout()).isEqualTo("error writing http session data\n");
    assertThat(text.stderr()).contains("has no snapshot");
    assertThat(report.path("result").asText()).isEqualTo("unavailable");
    assertThat(report.path("index").asLong()).isZero();
    assertThat(
            java.nio.file.Files.readString(alone.keepalivedTrackFile(), StandardCharsets.US_ASCII))
        .isEqualTo("0\n");
    assertThat(alone.pound("f1").sessions()).isEmpty();
  }
}
