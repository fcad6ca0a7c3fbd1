package io.ssyncd.system.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.standby.BackgroundImport;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.LegacyMasterSimulator;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code ssyncdctl import}, in which a cluster of real daemons imports the records of a
 * simulated C++ ssyncd master.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("legacy")
class ImportTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int SESSIONS = 10_000;
  private static final int ENTRIES = 100;
  private static final long COUNTER = (1L << 32) + 5_000_000;

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;

  @BeforeAll
  static void start() {
    cluster = ClusterSpec.inDirectory(dir).addConfigLine("http.delete-hold = 1 s").build();
    leader = cluster.start().awaitLeader();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static JsonNode json(String text) throws IOException {
    return JSON.readTree(text);
  }

  @Test
  void importsAllRecordsDespiteConnectionLoss() throws IOException {
    try (LegacyMasterSimulator legacyMaster = LegacyMasterSimulator.listenOn("127.0.0.1")) {
      long now = System.currentTimeMillis() / 1000;
      for (int i = 0; i < SESSIONS; i++) {
        legacyMaster.putSession(
            "f1", i % 2, i % 3, i % 4, "client-" + i, "10.0.0." + i % 4, now - i % 100);
      }
      for (int i = 0; i < ENTRIES; i++) {
        long seen = COUNTER - 250L * i;
        legacyMaster.putRecentEntry("T" + i % 2, "10.1.0." + i, 64, 2, seen - 500, seen);
      }
      legacyMaster.sendStartOfDumpByteByByte(4_000).disconnectAfterBytes(250_000);

      ExternalCommand.ExitCodeAndOutput first =
          leader.runCtl("import", legacyMaster.hostAndPort(), "-o", "json");

      JsonNode report = json(first.assertSuccess().stdout());
      assertThat(report.path("version").asInt()).isEqualTo(1);
      assertThat(report.path("connections").asInt()).isEqualTo(2);
      assertThat(report.path("complete").asBoolean()).isTrue();
      assertThat(report.path("http").path("added").asInt()).isEqualTo(SESSIONS);
      assertThat(report.path("recent").path("added").asInt()).isEqualTo(ENTRIES);
      assertThat(report.path("http").path("refused")).isEmpty();
      assertThat(report.path("absent").asInt()).isZero();
      assertThat(report.path("scopes").toString())
          .isEqualTo(
              "[{\"kind\":\"http\",\"scope\":\"f1\",\"count\":10000},"
                  + "{\"kind\":\"recent\",\"scope\":\"T0\",\"count\":50},"
                  + "{\"kind\":\"recent\",\"scope\":\"T1\",\"count\":50}]");
      assertThat(report.path("notes").toString()).contains("no client arrived");
      cluster.awaitRecordCount("http", "f1", SESSIONS);
      cluster.awaitRecordCount("recent", "T0", ENTRIES / 2);
      cluster.awaitRecordCount("recent", "T1", ENTRIES / 2);
    }
  }

  @Test
  void importedSessionsSurviveLegacyMasterFailures() throws Exception {
    try (LegacyMasterSimulator legacyMaster = LegacyMasterSimulator.listenOn("127.0.0.1")) {
      long now = System.currentTimeMillis() / 1000;
      for (int i = 0; i < 50; i++) {
        legacyMaster.putSession("f2", 0, 0, 0, "client-" + i, "10.0.0.1", now);
      }
      try (BackgroundImport continuousImport =
          BackgroundImport.start(leader, legacyMaster.hostAndPort())) {
        cluster.awaitRecordCount("http", "f2", 50);
        legacyMaster.putSession("f2", 0, 0, 0, "client-50", "10.0.0.1", now);
        cluster.awaitRecordCount("http", "f2", 51);
        legacyMaster.deleteSession("f2", 0, 0, "client-0");
        cluster.awaitRecordCount("http", "f2", 50);
        // Simulate a restart of the legacy master's Pound, which then holds only one new session.
        legacyMaster
            .clearFarmSessions("f2")
            .putSession("f2", 0, 0, 0, "client-51", "10.0.0.1", now);
        cluster.awaitRecordCount("http", "f2", 51);
        int hellos = legacyMaster.receivedDumpRequestCount();
        legacyMaster.goOffline();
        cluster.awaitThat("a warning", () -> leader.hasWarning("import-disconnected"));
        legacyMaster.goOnline();
        cluster.awaitThat("another hello", () -> legacyMaster.receivedDumpRequestCount() > hellos);
        legacyMaster.putSession("f2", 0, 0, 0, "client-52", "10.0.0.1", now);
        cluster.awaitRecordCount("http", "f2", 52);
        cluster.awaitThat("no warning", () -> !leader.hasWarning("import-disconnected"));

        assertThat(leader.runCtl("import", legacyMaster.hostAndPort()).exitCode()).isEqualTo(75);
        String report = continuousImport.stopAndReadOutput();
        assertThat(report).contains("clear all records: 1", "connected 2 times", "http f2: ");
      }
      int known = legacyMaster.sessionCount();
      JsonNode again =
          json(
              leader
                  .runCtl("import", legacyMaster.hostAndPort(), "-o", "json")
                  .assertSuccess()
                  .stdout());
      assertThat(again.path("http").path("added").asInt()).isZero();
      assertThat(again.path("http").path("unchanged").asInt()).isEqualTo(known);
    }
  }

  @Test
  void importCommandPrintsFullReportWhenStopped() throws Exception {
    try (LegacyMasterSimulator legacyMaster = LegacyMasterSimulator.listenOn("127.0.0.1");
        BackgroundImport continuousImport =
            BackgroundImport.start(leader, legacyMaster.hostAndPort())) {
      cluster.awaitThat("a hello", () -> legacyMaster.receivedDumpRequestCount() > 0);
      long now = System.currentTimeMillis() / 1000;
      for (int i = 0; i < 100; i++) {
        legacyMaster.putSession("f4", 0, 0, 0, "client-" + i, "10.0.0.1", now);
      }
      cluster.awaitRecordCount("http", "f4", 100);
      assertThat(continuousImport.stopAndReadOutput()).contains("http f4: 100");
      // A new import must be able to start immediately after the previous one has stopped.
      leader.runCtl("import", legacyMaster.hostAndPort()).assertSuccess();
    }
  }

  @Test
  void killedImportCommandDoesNotBlockTheNextImport() {
    try (LegacyMasterSimulator legacyMaster = LegacyMasterSimulator.listenOn("127.0.0.1")) {
      try (BackgroundImport killed = BackgroundImport.start(leader, legacyMaster.hostAndPort())) {
        cluster.awaitThat("a hello", () -> legacyMaster.receivedDumpRequestCount() > 0);
      }
      leader.runCtl("import", legacyMaster.hostAndPort()).assertSuccess();
    }
  }

  @Test
  void importOnFollowerFailsAndNamesTheLeader() {
    TestClusterMember follower = cluster.followers().get(0);
    ExternalCommand.ExitCodeAndOutput result = follower.runCtl("import", "127.0.0.1:1");
    assertThat(result.exitCode()).isEqualTo(75);
    assertThat(result.stderr()).contains("leader is " + leader.name());
    assertThat(leader.runCtl("import", "nonsense").exitCode()).isEqualTo(64);
  }

  @Test
  void importReconnectsAndKeepsSessionsIfLegacyMasterSendsGarbage() throws IOException {
    try (LegacyMasterSimulator legacyMaster = LegacyMasterSimulator.listenOn("127.0.0.1")) {
      long now = System.currentTimeMillis() / 1000;
      legacyMaster.putSession("f3", 0, 0, 0, "good", "10.0.0.1", now);
      legacyMaster.putSession("f3", 0, 0, 0, "", "10.0.0.1", now);
      try (BackgroundImport continuousImport =
          BackgroundImport.start(leader, legacyMaster.hostAndPort())) {
        cluster.awaitRecordCount("http", "f3", 1);
        int hellos = legacyMaster.receivedDumpRequestCount();
        legacyMaster.broadcast("GET / HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        cluster.awaitThat("another hello", () -> legacyMaster.receivedDumpRequestCount() > hellos);
        assertThat(leader.readDaemonLog())
            .containsPattern("byte 0 .*empty-key")
            .containsPattern("violates .* byte \\d+");
        assertThat(continuousImport.stopAndReadOutput())
            .contains("legacy master " + legacyMaster.hostAndPort());
      }
      cluster.awaitRecordCount("http", "f3", 1);
    }
  }
}
