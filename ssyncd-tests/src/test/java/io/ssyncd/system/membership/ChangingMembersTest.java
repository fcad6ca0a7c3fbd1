package io.ssyncd.system.membership;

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
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests adding, removing and replacing members while the cluster is running. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
class ChangingMembersTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String[] FIRST = {"lb1", "lb2", "lb3"};

  @TempDir Path dir;

  /**
   * Returns a specification with four hosts, in which the first three are configured as a
   * three-member cluster without lb4.
   */
  private ClusterSpec specWithThreeOfFourMembers() {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2", "lb3", "lb4")
            .addFarm("f1", Farms.ONE_SERVICE);
    for (String name : FIRST) {
      spec.overrideConfiguredMembers(name, FIRST);
    }
    return spec.overrideConfiguredMembers("lb4", "lb4", "lb2");
  }

  private static Optional<JsonNode> warning(TestClusterMember member, String code) {
    return member
        .status()
        .flatMap(
            status ->
                StreamSupport.stream(status.path("warnings").spliterator(), false)
                    .filter(one -> one.path("code").asText().equals(code))
                    .findFirst());
  }

  private static List<String> voters(TestClusterMember queried) {
    return queried
        .status()
        .map(
            status ->
                StreamSupport.stream(status.path("members").spliterator(), false)
                    .filter(one -> one.path("voter").asBoolean())
                    .map(one -> one.path("name").asText())
                    .toList())
        .orElse(List.of());
  }

  @Test
  void newNodeJoinsAndCatchesUpOnlyAfterMemberAddCommand() throws IOException {
    try (DaemonCluster cluster = specWithThreeOfFourMembers().build()) {
      TestClusterMember leader = cluster.startPounds().start(FIRST).awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", 1000);
      cluster.awaitSessionCount("f1", 1000);
      TestClusterMember fourth = cluster.member("lb4").start();
      String text =
          cluster
              .await("lb4 says that it is no member", () -> warning(fourth, "not-a-member"))
              .path("text")
              .asText();
      assertThat(text).contains("ssyncdctl member add lb4 " + fourth.raftHostAndPort());
      assertThat(fourth.hasWarning("no-quorum")).as("advice to bring members back").isFalse();
      assertNonMemberIsLoggedAndIgnored(cluster, leader, fourth);
      assertThat(fourth.runCtl("status").exitCode()).isEqualTo(2);
      assertThat(fourth.runCtl("member", "add", "lb4", fourth.raftHostAndPort()).exitCode())
          .isEqualTo(75);

      TestClusterMember queried = cluster.member("lb1");
      queried.runCtl("member", "add", "lb4", fourth.raftHostAndPort()).assertSuccess();

      cluster.awaitSessionCount("f1", 1000);
      for (TestClusterMember member : cluster.members()) {
        cluster.awaitThat(
            member.name() + " knows four voters",
            () -> voters(member).equals(List.of("lb1", "lb2", "lb3", "lb4")));
      }
      assertThat(fourth.hasWarning("not-a-member")).isFalse();
      assertThat(warning(queried, "members-differ").orElseThrow().path("text").asText())
          .contains("lb4 at " + fourth.raftHostAndPort() + " is missing");
      assertThat(warning(fourth, "members-differ").orElseThrow().path("text").asText())
          .contains("lb1")
          .contains("lb3");
      assertMemberListFits80Columns(queried);

      queried.kill();
      queried.start();
      cluster.awaitSessionCount("f1", 1000);
      assertThat(voters(queried)).containsExactly("lb1", "lb2", "lb3", "lb4");
      assertThat(queried.hasWarning("members-differ")).isTrue();
    }
  }

  /**
   * Asserts that a daemon with the right cluster name, but which has not been added as a member, is
   * logged and receives no data.
   */
  private static void assertNonMemberIsLoggedAndIgnored(
      DaemonCluster cluster, TestClusterMember leader, TestClusterMember nonMember) {
    final String term = leader.status().orElseThrow().path("term").asText();
    cluster.awaitThat(
        "the member that it knows names it",
        () ->
            cluster
                .member("lb2")
                .readDaemonLog()
                .contains(nonMember.host().address() + " is not a member's address"));
    assertThat(voters(leader)).containsExactly(FIRST);
    assertThat(nonMember.status().orElseThrow().path("sessions").path("http").path("f1").asInt())
        .isZero();
    assertThat(leader.status().orElseThrow().path("term").asText()).isEqualTo(term);
  }

  private static void assertMemberListFits80Columns(TestClusterMember queried) throws IOException {
    String table = queried.runCtl("members").assertSuccess().stdout();
    assertThat(table.lines()).hasSize(5).allSatisfy(line -> assertThat(line).hasSizeLessThan(81));
    assertThat(table).contains("MEMBER").contains("leader").contains("lb4");
    JsonNode members =
        JSON.readTree(queried.runCtl("-o", "json", "members").assertSuccess().stdout());
    assertThat(members.path("version").asInt()).isEqualTo(1);
    assertThat(members.path("members")).hasSize(4);
  }

  @Test
  void memberThatMissedAReplacementFormsAQuorumWithTheNewMember() {
    try (DaemonCluster cluster = specWithThreeOfFourMembers().build()) {
      cluster
          .startPounds()
          .start(FIRST)
          .awaitLeader()
          .pound("f1")
          .simulateClientRequests("before-", 100);
      cluster.awaitSessionCount("f1", 100);
      TestClusterMember second = cluster.member("lb2");
      TestClusterMember added = cluster.member("lb4");
      cluster.member("lb3").kill();
      cluster.awaitLeader();
      second.runCtl("member", "add", "lb4", added.raftHostAndPort()).assertSuccess();
      added.start();
      cluster.awaitThat("lb4 votes", () -> voters(second).size() == 4);
      second.runCtl("member", "remove", "lb1").assertSuccess();
      cluster.awaitThat(
          "lb4 knows of the removal", () -> voters(added).equals(List.of("lb2", "lb3", "lb4")));
      cluster.member("lb1").kill();
      second.kill();

      TestClusterMember returned = cluster.member("lb3");
      returned.replaceInConfigFile(
          cluster.member("lb1").raftHostAndPort(), added.raftHostAndPort());
      returned.replaceInConfigFile("lb1", "lb4");
      returned.start();
      cluster.awaitThat("lb3 catches up", () -> voters(returned).contains("lb4"));
      cluster.awaitLeader().pound("f1").simulateClientRequests("after-", 100);
      cluster.awaitSessionCount("f1", 200);
    }
  }

  @Test
  void replacingAMemberUnderLoadLosesNoAcknowledgedSessions() {
    try (DaemonCluster cluster = specWithThreeOfFourMembers().build()) {
      TestClusterMember leader = cluster.startPounds().start(FIRST).awaitLeader();
      leader.pound("f1").simulateClientRequests("before-", 500);
      cluster.awaitSessionCount("f1", 500);
      TestClusterMember dead = cluster.followers().get(0);
      dead.kill();
      leader.pound("f1").simulateClientRequests("dead-", 500);
      leader.runCtl("member", "remove", dead.name()).assertSuccess();
      leader.pound("f1").simulateClientRequests("removed-", 500);
      dead.deleteDataDirectory();
      leader.runCtl("member", "add", dead.name(), dead.raftHostAndPort()).assertSuccess();
      dead.start();
      leader.pound("f1").simulateClientRequests("added-", 500);
      cluster.awaitSessionCount("f1", 2000);
      cluster.awaitThat(
          "it votes again", () -> voters(leader).equals(List.of("lb1", "lb2", "lb3")));
      cluster.awaitThat("the cluster is healthy", () -> leader.runCtl("status").exitCode() == 0);
      // Verify that the replaced member votes: it must form a quorum with the leader after the
      // other follower is killed.
      cluster.followers().stream()
          .filter(one -> !one.equals(dead))
          .forEach(TestClusterMember::kill);
      leader.pound("f1").simulateClientRequests("with-it-", 100);
      cluster.awaitSessionCount("f1", 2100);
    }
  }

  @Test
  void removesRunningLeaderAndRejectsInvalidMembershipChanges() {
    try (DaemonCluster cluster = specWithThreeOfFourMembers().build()) {
      TestClusterMember oldLeader = cluster.startPounds().start(FIRST).awaitLeader();
      oldLeader.pound("f1").simulateClientRequests("client-", 300);
      cluster.awaitSessionCount("f1", 300);
      TestClusterMember queried = cluster.followers().get(0);
      assertInvalidUsageIsRejected(queried, cluster.member("lb4"));

      queried.runCtl("member", "remove", oldLeader.name()).assertSuccess();

      cluster.awaitThat(
          "the removed daemon says so",
          () ->
              oldLeader.hasWarning("not-a-member")
                  && oldLeader.runCtl("show", "mode").stdout().equals("backup\n"));
      assertThat(oldLeader.isAlive()).isTrue();
      assertThat(oldLeader.hasWarning("no-quorum")).isFalse();
      cluster.awaitThat(
          "another leads and has two members",
          () ->
              voters(queried).size() == 2
                  && queried
                      .status()
                      .filter(s -> s.path("quorum").asBoolean())
                      .filter(s -> !s.path("leader").asText().equals(oldLeader.name()))
                      .isPresent());
      final String term = queried.status().orElseThrow().path("term").asText();
      oldLeader.kill();
      TestClusterMember successor = cluster.awaitLeader();
      successor.pound("f1").simulateClientRequests("after-", 100);
      cluster.awaitSessionCount("f1", 400);
      assertThat(queried.status().orElseThrow().path("term").asText()).isEqualTo(term);
      assertThat(successor.hasWarning("two-nodes")).isTrue();

      TestClusterMember follower = cluster.followers().get(0);
      follower.kill();
      ExternalCommand.ExitCodeAndOutput refused =
          successor.runCtl("member", "remove", follower.name());
      assertThat(refused.exitCode()).as(refused.stderr()).isEqualTo(75);
      assertThat(cluster.member("lb4").runCtl("members").exitCode()).isEqualTo(69);
    }
  }

  private static void assertInvalidUsageIsRejected(
      TestClusterMember queried, TestClusterMember unknown) {
    assertThat(queried.runCtl("member").exitCode()).isEqualTo(64);
    assertThat(queried.runCtl("member", "add", "lb4").exitCode()).isEqualTo(64);
    assertThat(queried.runCtl("member", "add", "lb4", "nowhere").exitCode()).isEqualTo(64);
    ExternalCommand.ExitCodeAndOutput none = queried.runCtl("member", "remove", unknown.name());
    assertThat(none.exitCode()).isEqualTo(64);
    assertThat(none.stderr()).contains("lb4", "not a member");
    ExternalCommand.ExitCodeAndOutput taken =
        queried.runCtl("member", "add", "lb4", queried.raftHostAndPort());
    assertThat(taken.exitCode()).isEqualTo(64);
    assertThat(taken.stderr()).contains("the address of " + queried.name());
  }
}
