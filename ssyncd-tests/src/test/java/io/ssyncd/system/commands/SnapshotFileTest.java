package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests saving a snapshot file, rejecting invalid files, and restoring a snapshot on all members
 * with {@code ssyncdctl snapshot}.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
class SnapshotFileTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int SESSIONS = 500;

  @TempDir static Path dir;
  private static DaemonCluster cluster;

  @BeforeAll
  static void start() {
    cluster = ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build();
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    leader.pound("f1").simulateClientRequests("client-", SESSIONS);
    cluster.awaitSessionCount("f1", SESSIONS);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static Path save(TestClusterMember by, String name) {
    Path file = dir.resolve(name);
    by.runCtl("snapshot", "save", file.toString()).assertSuccess();
    return file;
  }

  @Test
  void saveCommandCreatesOwnerOnlyFileAndOverwritesOnlyWithForce() throws IOException {
    TestClusterMember follower = cluster.followers().get(0);
    Path file = save(follower, "first.saved");

    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    try (Stream<Path> files = Files.list(dir)) {
      assertThat(files.map(Path::toString)).noneMatch(name -> name.endsWith(".part"));
    }
    ExternalCommand.ExitCodeAndOutput again = follower.runCtl("snapshot", "save", file.toString());
    assertThat(again.exitCode()).isEqualTo(73);
    assertThat(again.stderr()).contains("--force");
    JsonNode saved =
        JSON.readTree(
            follower
                .runCtl("-o", "json", "snapshot", "save", "--force", file.toString())
                .assertSuccess()
                .stdout());
    assertThat(saved.path("http").asInt()).isEqualTo(SESSIONS);
    assertThat(follower.runCtl("snapshot", "save", "/nowhere/at/all").exitCode()).isEqualTo(73);
  }

  @Test
  void restoreCommandRejectsCorruptSnapshotFileAndKeepsSessions() throws IOException {
    TestClusterMember follower = cluster.followers().get(0);
    byte[] bytes = Files.readAllBytes(save(follower, "second.saved"));
    bytes[bytes.length / 2] ^= 1;
    Path damaged = Files.write(dir.resolve("damaged.saved"), bytes);

    ExternalCommand.ExitCodeAndOutput refused =
        follower.runCtl("snapshot", "restore", damaged.toString());

    assertThat(refused.exitCode()).isEqualTo(65);
    assertThat(refused.stderr()).contains("before byte ");
    assertThat(follower.runCtl("snapshot", "restore", dir.resolve("absent").toString()).exitCode())
        .isEqualTo(66);
    cluster.awaitSessionCount("f1", SESSIONS);
  }

  @Test
  void restoringSnapshotRecoversClearedSessions() {
    TestClusterMember leader = cluster.awaitLeader();
    TestClusterMember follower = cluster.followers().get(1);
    Path file = save(leader, "third.saved");
    List<String> before = leader.pound("f1").sessions();
    follower.runCtl("clear", "http").assertSuccess();
    cluster.awaitThat(
        "cleared everywhere",
        () ->
            cluster.statuses().stream()
                .allMatch(s -> s.path("sessions").path("http").path("f1").asInt() == 0));

    ExternalCommand.ExitCodeAndOutput restored =
        follower.runCtl("snapshot", "restore", file.toString()).assertSuccess();

    assertThat(restored.stderr()).contains("restored " + SESSIONS + " HTTP sessions");
    cluster.awaitLeader();
    cluster.awaitSessionCount("f1", SESSIONS);
    assertThat(leader.pound("f1").sessions()).containsAll(before);
    assertThat(follower.runCtl("digest").exitCode()).isZero();
    assertThat(follower.runCtl("snapshot", "abandon").assertSuccess().stderr())
        .contains("no unfinished restore");
  }
}
