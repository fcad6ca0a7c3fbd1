package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.Farms;
import io.ssyncd.system.Runbook;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Follows the runbooks of the backup page after a majority has lost its data. */
@ExtendWith(ShowsLogsOnFailure.class)
class DisasterRecoveryTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int OLD_SESSIONS = 340;
  private static final int NEW_SESSIONS = 20;

  @TempDir Path dir;

  private ClusterSpec spec() {
    return ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE);
  }

  @Test
  @Tag("commands")
  void reportsTwoHistoriesOnEveryMemberAndRecoversTheSurvivorsState() throws IOException {
    try (DaemonCluster cluster = spec().build()) {
      TestClusterMember survivor = cluster.member("lb1");
      createTwoHistories(cluster, survivor);
      String oldIdentity = identityOf(survivor);
      String emptyIdentity = identityOf(cluster.member("lb2"));

      runRunbook(cluster, "After a disaster");

      cluster.awaitLeader();
      // The Pounds still hold the sessions of the history that was given up.
      assertThat(sessionCount(cluster.awaitReplicatedStateConvergence()))
          .isBetween(OLD_SESSIONS, OLD_SESSIONS + NEW_SESSIONS);
      String identity = identityOf(survivor);
      assertThat(identity).matches("[0-9a-f]{16}").isNotIn(oldIdentity, emptyIdentity);
      assertThat(survivor.runCtl("status", "--verbose").stdout()).contains("identity " + identity);
      for (TestClusterMember member : cluster.members()) {
        assertThat(identityOf(member)).isEqualTo(identity);
        cluster.awaitThat("the staged backup is deleted", () -> !Files.exists(staged(member)));
        assertThat(list(member.dataDirectory()))
            .filteredOn(path -> path.getFileName().toString().startsWith("before-restore-"))
            .singleElement()
            .satisfies(aside -> assertThat(aside.resolve("log")).isNotEmptyDirectory());
      }
    }
  }

  @Test
  @Tag("commands")
  void witnessRejectsTheOldHistoryAndSavesSnapshotsLikeARemovedMember() throws IOException {
    try (DaemonCluster cluster = spec().markAsWitness("lb2").build()) {
      TestClusterMember returned = cluster.member("lb3");
      createTwoHistories(cluster, returned);

      runRunbook(cluster, "Choose one of two histories");

      cluster.awaitSessionCount("f1", NEW_SESSIONS);
      JsonNode old = json(returned, "snapshot", "show", dir.resolve("old-history").toString());
      assertThat(old.path("http").asInt()).isEqualTo(OLD_SESSIONS);
      JsonNode byWitness = save(cluster.member("lb2"), dir.resolve("witness"));
      assertThat(byWitness.path("http").asInt()).isEqualTo(NEW_SESSIONS);
      assertThat(byWitness.path("stale").asBoolean()).isFalse();

      cluster.awaitThat(
          "lb3 is removed",
          () -> cluster.member("lb1").runCtl("member", "remove", "lb3").exitCode() == 0);
      cluster.awaitThat("lb3 notices", () -> returned.hasWarning("not-a-member"));
      JsonNode byRemoved = save(returned, dir.resolve("removed"));
      assertThat(byRemoved.path("http").asInt()).isEqualTo(NEW_SESSIONS);
      assertThat(byRemoved.path("stale").asBoolean()).isTrue();
    }
  }

  @Test
  @Tag("commands")
  void survivorContinuesAloneAndRejectsAReturningHost() throws IOException {
    try (DaemonCluster cluster = spec().build()) {
      TestClusterMember survivor = cluster.member("lb1");
      TestClusterMember lost = cluster.member("lb2");
      fillAndPowerOff(cluster);
      survivor.start();
      cluster.awaitThat("lb1 has restarted", () -> survivor.status().isPresent());

      Path file = Files.writeString(dir.resolve("backup"), "last night's backup");
      ExitCodeAndOutput refused = survivor.runCtl("snapshot", "save", "--force", file.toString());
      assertThat(refused.exitCode()).isEqualTo(75);
      assertThat(refused.stderr()).contains("--allow-stale");
      assertThat(file).hasContent("last night's backup");
      assertThat(
              survivor
                  .runCtl("snapshot", "save", "--force", "--allow-stale", file.toString())
                  .assertSuccess()
                  .stderr())
          .contains("the file may lack");
      assertThat(restore(survivor, file).exitCode()).as("the daemon runs").isEqualTo(75);
      survivor.stop();
      assertBadFilesChangeNothing(survivor, file);

      String config = Files.readString(survivor.configFile());
      Files.writeString(survivor.configFile(), config.replaceAll(" *lb[23] \\{ address.*\\n", ""));
      restore(survivor, file).assertSuccess();
      assertRepeatedRestoreKeepsTheDirectorysOwner(survivor, file);
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(staged(survivor))))
          .isEqualTo("rw-------");
      survivor.start();
      cluster.awaitLeader();
      cluster.awaitSessionCount("f1", OLD_SESSIONS);

      lost.start();
      cluster.awaitThat("lb2 is rejected", () -> lost.hasWarning("not-a-member"));
      ExitCodeAndOutput status = lost.runCtl("status");
      assertThat(status.exitCode()).isNotZero();
      assertThat(status.stdout().replaceAll("\\s+", " ")).contains("aside");
      assertThat(save(lost, dir.resolve("lost")).path("http").asInt()).isEqualTo(OLD_SESSIONS);
      assertThat(survivor.status().orElseThrow().path("members")).hasSize(1);
    }
  }

  private static void assertRepeatedRestoreKeepsTheDirectorysOwner(
      TestClusterMember member, Path file) throws IOException {
    Path directory = member.dataDirectory();
    Object own = Files.getAttribute(directory, "unix:uid");
    Object owner = own.equals(0) ? (Object) 65_534 : own;
    Files.setAttribute(directory, "unix:uid", owner);
    restore(member, file).assertSuccess();
    assertThat(Files.getAttribute(staged(member), "unix:uid")).isEqualTo(owner);
    Files.setAttribute(directory, "unix:uid", own);
  }

  private void assertBadFilesChangeNothing(TestClusterMember member, Path good) throws IOException {
    List<Path> before = list(member.dataDirectory());
    byte[] bytes = Files.readAllBytes(good);
    Path bad = Files.write(dir.resolve("bad"), Arrays.copyOf(bytes, bytes.length - 1));
    assertThat(restore(member, bad).exitCode()).as("truncated").isEqualTo(65);
    bytes[bytes.length - 20] ^= 1;
    assertThat(restore(member, Files.write(bad, bytes)).exitCode()).as("altered").isEqualTo(65);

    String config = Files.readString(member.configFile());
    Files.writeString(member.configFile(), config + "\nssyncd.cluster.name = other\n");
    ExitCodeAndOutput renamed = restore(member, good);
    assertThat(renamed.exitCode()).as("%s", renamed).isEqualTo(65);
    assertThat(renamed.stderr()).contains("--force");
    Files.writeString(member.configFile(), config);
    assertThat(list(member.dataDirectory())).isEqualTo(before);
  }

  private static void fillAndPowerOff(DaemonCluster cluster) {
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    leader.pound("f1").simulateClientRequests("old-", OLD_SESSIONS);
    cluster.awaitSessionCount("f1", OLD_SESSIONS);
    cluster.members().forEach(TestClusterMember::simulatePowerLoss);
    cluster.startPounds();
  }

  /** Lets the other two members form a new cluster before {@code survivor} returns. */
  private static void createTwoHistories(DaemonCluster cluster, TestClusterMember survivor) {
    fillAndPowerOff(cluster);
    for (TestClusterMember member : cluster.members()) {
      if (member != survivor) {
        member.deleteDataDirectory();
        member.start();
      }
    }
    cluster.awaitLeader().pound("f1").simulateClientRequests("new-", NEW_SESSIONS);
    cluster.awaitSessionCount("f1", NEW_SESSIONS);
    survivor.start();
    for (TestClusterMember member : cluster.members()) {
      cluster.awaitThat(member.name() + " warns", () -> member.hasWarning("cluster-differs"));
      ExitCodeAndOutput status = member.runCtl("status");
      assertThat(status.exitCode()).isEqualTo(member == survivor ? 2 : 1);
      assertThat(status.stdout().replaceAll("\\s+", " "))
          .contains("histories of different clusters", "move their data directories aside");
      assertThat(sessionCount(member.status().orElseThrow()))
          .isEqualTo(member == survivor ? OLD_SESSIONS : NEW_SESSIONS);
    }
  }

  private void runRunbook(DaemonCluster cluster, String step) throws IOException {
    List<Runbook.Line> lines = Runbook.read("operations/backup.md").commands(step);
    assertThat(lines).isNotEmpty();
    for (Runbook.Line line : lines) {
      for (TestClusterMember member : cluster.members()) {
        if (line.host().equals("all") || line.host().equals(member.name())) {
          run(cluster, member, line.command());
        }
      }
    }
  }

  /** Runs a runbook's command. All hosts share the test's directory as {@code /root}. */
  private void run(DaemonCluster cluster, TestClusterMember member, String command)
      throws IOException {
    String[] words =
        command
            .replace("/root/", dir + "/")
            .replace("/var/lib/ssyncd", member.dataDirectory().toString())
            .replace("--new-cluster", "--new-cluster --config " + member.configFile())
            .split(" ", -1);
    if (command.equals("systemctl stop ssyncd")) {
      member.stop();
    } else if (command.equals("systemctl start ssyncd")) {
      member.start();
    } else if (command.equals("ssyncdctl status")) {
      cluster.awaitThat("status exits with 0", () -> member.runCtl("status").exitCode() == 0);
    } else if (words[0].equals("mv")) {
      Files.move(Path.of(words[1]), Path.of(words[2]));
    } else if (words[0].equals("scp")) {
      assertThat(Path.of(words[1])).isNotEmptyFile();
    } else {
      assertThat(words[0]).isEqualTo("ssyncdctl");
      member.runCtl(Arrays.copyOfRange(words, 1, words.length)).assertSuccess();
    }
  }

  private static ExitCodeAndOutput restore(TestClusterMember member, Path file) {
    String config = member.configFile().toString();
    return member.runCtl("snapshot", "restore", file.toString(), "--new-cluster", "-c", config);
  }

  private static JsonNode save(TestClusterMember member, Path file) throws IOException {
    return json(member, "snapshot", "save", "--allow-stale", file.toString());
  }

  private static JsonNode json(TestClusterMember member, String... command) throws IOException {
    List<String> words = new ArrayList<>(List.of("-o", "json"));
    words.addAll(List.of(command));
    return JSON.readTree(member.runCtl(words.toArray(String[]::new)).assertSuccess().stdout());
  }

  private static Path staged(TestClusterMember member) {
    return member.dataDirectory().resolve("staged-backup");
  }

  private static String identityOf(TestClusterMember member) {
    return member.status().orElseThrow().path("clusterIdentity").asText();
  }

  private static int sessionCount(JsonNode status) {
    return status.path("sessions").path("http").path("f1").asInt();
  }

  private static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.sorted().toList();
    }
  }
}
