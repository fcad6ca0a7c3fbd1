package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.FarmStatusJson;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests the everyday {@code ssyncdctl} commands against a running cluster. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
class OperatorTest {
  @TempDir static Path dir;
  private static DaemonCluster cluster;

  @BeforeAll
  static void start() {
    cluster =
        ClusterSpec.inDirectory(dir)
            .disableStandbySync()
            .addFarm("f1", Farms.THREE_SERVICES)
            .addFarm("f2", Farms.ONE_SERVICE)
            .build();
    cluster.startPounds().start().awaitLeader();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  void showModePrintsMasterOnLeaderAndBackupOnFollowers() {
    TestClusterMember leader = cluster.awaitLeader();

    assertThat(leader.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("master\n");
    for (TestClusterMember follower : cluster.followers()) {
      assertThat(follower.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("backup\n");
    }
  }

  @Test
  void switchCommandTransfersLeadershipWithoutStoppingAnyDaemon() {
    TestClusterMember old = cluster.awaitLeader();
    TestClusterMember next = cluster.followers().get(0);

    next.runCtl("switch", "master").assertSuccess();
    assertThat(cluster.awaitLeader()).isSameAs(next);
    next.runCtl("switch", "backup", "address", "10.0.0.1", "port", "7777").assertSuccess();
    TestClusterMember third = cluster.awaitLeader();

    assertThat(third).isNotSameAs(next);
    assertThat(cluster.runningMembers()).hasSize(3).contains(old);
    third.runCtl("switch", "master").assertSuccess();
    assertThat(cluster.awaitLeader()).as("it led already").isSameAs(third);
  }

  @Test
  void quitCommandStopsTheDaemonCleanly() {
    TestClusterMember follower = cluster.followers().get(1);

    follower.runCtl("quit").assertSuccess();

    assertThat(follower.daemonProcess().awaitExit()).isZero();
    ExternalCommand.ExitCodeAndOutput text = follower.runCtl("status");
    ExternalCommand.ExitCodeAndOutput json = follower.runCtl("-o", "json", "status");
    assertThat(text.exitCode()).isEqualTo(3);
    assertThat(text.stderr()).contains("not running");
    assertThat(json.exitCode()).isEqualTo(3);
    assertThat(json.stdout()).isEqualTo("{\"version\":1,\"error\":\"not-running\"}\n");
    assertThat(follower.runCtl("show", "mode").exitCode()).isEqualTo(69);
    follower.start();
    cluster.awaitReplicatedStateConvergence();
  }

  @Test
  void leaderTransfersLeadershipBeforeQuitting() {
    TestClusterMember leader = cluster.awaitLeader();

    leader.runCtl("quit").assertSuccess();

    assertThat(leader.daemonProcess().awaitExit()).isZero();
    assertThat(cluster.awaitLeader()).isNotSameAs(leader);
    leader.start();
    cluster.awaitReplicatedStateConvergence();
  }

  @Test
  void stopCommandPausesReplicationOfAFarmEvenAfterLeaderChange() {
    TestClusterMember leader = cluster.awaitLeader();
    // Pound may still hold sessions that another test has cleared from the cluster.
    int held = sessions(leader, "f2") + 50;
    leader.pound("f2").simulateClientRequests("kept-", 50);
    cluster.awaitThat("f2 is held", () -> sessions(leader, "f2") == held);

    assertThat(cluster.followers().get(0).runCtl("stop", "http", "f2").assertSuccess().stdout())
        .isEqualTo("http farm removed\n");
    cluster.awaitThat("f2 is not ingested", () -> !ingests(leader, "f2"));
    leader.pound("f2").simulateClientRequests("unseen-", 50);
    leader.runCtl("switch", "backup").assertSuccess();
    TestClusterMember next = cluster.awaitLeader();
    cluster.awaitReplicatedStateConvergence();

    assertThat(ingests(next, "f2")).as("the next leader leaves f2 alone too").isFalse();
    assertThat(sessions(next, "f2")).isEqualTo(held);
    assertThat(next.runCtl("start", "http", "f2").assertSuccess().stdout())
        .contains("http farm added");
    cluster.awaitThat("f2 is ingested again", () -> ingests(next, "f2"));
  }

  @Test
  void clearDeletesSessionsOfOneFarmAndPrintsItsName() {
    TestClusterMember leader = cluster.awaitLeader();
    leader.pound("f1").simulateClientRequests("other-", 10);
    leader.pound("f2").simulateClientRequests("cleared-", 10);
    cluster.awaitThat("both are held", () -> sessions(leader, "f2") >= 10);
    cluster.followers().get(0).runCtl("stop", "http", "f2").assertSuccess();

    ExternalCommand.ExitCodeAndOutput result =
        cluster.followers().get(0).runCtl("clear", "http", "f2").assertSuccess();

    assertThat(result.stdout()).isEmpty();
    assertThat(result.stderr()).contains("HTTP", "farm f2");
    cluster.awaitThat(
        "f2 is empty everywhere",
        () -> cluster.members().stream().allMatch(member -> sessions(member, "f2") == 0));
    assertThat(sessions(leader, "f1")).isPositive();
    cluster.followers().get(0).runCtl("start", "http", "f2").assertSuccess();
  }

  @Test
  void stopAndClearRejectUnknownFarmName() {
    TestClusterMember follower = cluster.followers().get(0);

    for (String command : new String[] {"stop", "clear"}) {
      ExternalCommand.ExitCodeAndOutput result = follower.runCtl(command, "http", "f11");

      assertThat(result.exitCode()).as(command).isEqualTo(65);
      assertThat(result.stdout()).as(command).isEmpty();
      assertThat(result.stderr()).as(command).contains("f11", "f1, f2");
    }
    assertThat(follower.runCtl("clear", "recent", "table", "T11").exitCode()).isEqualTo(65);
  }

  @Test
  void unknownOrIncompleteCommandExitsWithUsageError() {
    assertThat(cluster.members().get(0).runCtl("dance").exitCode()).isEqualTo(64);
    assertThat(cluster.members().get(0).runCtl("start", "http").exitCode()).isEqualTo(64);
  }

  private static int sessions(TestClusterMember member, String farm) {
    return member.status().map(s -> s.path("sessions").path("http").path(farm).asInt()).orElse(-1);
  }

  private static boolean ingests(TestClusterMember member, String farm) {
    return FarmStatusJson.of(member, farm).path("ingesting").asBoolean();
  }
}
