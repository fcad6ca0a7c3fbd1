package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tests the recovery of a member that has lost its data directory or its Raft log. */
@Tag("cluster")
@ExtendWith(ShowsLogsOnFailure.class)
class WipedMemberTest {
  private static final Logger log = LoggerFactory.getLogger(WipedMemberTest.class);
  private static final int SESSIONS = 100_000;
  private static final int SOME = 500;
  private static final int CONFIGURATION = 78;

  @TempDir Path dir;

  @Test
  void wipedMemberCatchesUpWithHundredThousandSessions() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .useProductionElectionTimeout()
            .addFarm("f1", Farms.ONE_SERVICE)
            .build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      for (int held = 20_000; held <= SESSIONS; held += 20_000) {
        leader.pound("f1").simulateClientRequests("upto-" + held + "-", 20_000);
        cluster.awaitSessionCount("f1", held);
      }
      TestClusterMember emptied = cluster.followers().get(0);
      final JsonNode before = cluster.awaitReplicatedStateConvergence();
      emptied.kill();
      emptied.deleteDataDirectory();

      final long began = System.nanoTime();
      emptied.start();
      cluster.await(
          "the digest of the others",
          () ->
              emptied
                  .status()
                  .filter(s -> s.path("digest").equals(before.path("digest")))
                  .or(Optional::empty));
      log.info(
          "{} sessions back in an emptied member {} ms after its start",
          SESSIONS,
          (System.nanoTime() - began) / 1_000_000);
      assertThat(cluster.awaitSessionCount("f1", SESSIONS).path("digest"))
          .isEqualTo(before.path("digest"));
    }
  }

  @Test
  void wipedFounderThatListsOnlyItselfRejoins() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2")
            .overrideConfiguredMembers("lb1", "lb1")
            .enableTls()
            .addFarm("f1", Farms.ONE_SERVICE)
            .build()) {
      TestClusterMember founder = cluster.startPounds().member("lb1").start();
      TestClusterMember added = cluster.member("lb2");
      cluster.awaitLeader().runCtl("member", "add", "lb2", added.raftHostAndPort()).assertSuccess();
      added.start();
      cluster.awaitLeader().pound("f1").simulateClientRequests("client-", SOME);
      cluster.awaitSessionCount("f1", SOME);
      String identity = added.status().orElseThrow().path("clusterIdentity").asText();
      assertThat(identity).isNotEmpty();
      founder.kill();
      founder.deleteDataDirectory();

      founder.start();

      cluster.awaitSessionCount("f1", SOME);
      assertThat(founder.status().orElseThrow().path("clusterIdentity").asText())
          .isEqualTo(identity);
      assertThat(founder.readDaemonLog()).containsOnlyOnce("formed a new cluster");
    }
  }

  /**
   * The member loses its Raft log and snapshots, but keeps the record of the log index that it had
   * acknowledged.
   */
  @Test
  void memberThatLostOnlyItsLogRefusesToStartAndPrintsRecoverySteps() throws IOException {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SOME);
      cluster.awaitSessionCount("f1", SOME);
      TestClusterMember damaged = cluster.followers().get(0);
      damaged.kill();
      final Path log = deleteLogAndSnapshots(damaged);

      assertThat(damaged.start().daemonProcess().awaitExit()).isEqualTo(CONFIGURATION);
      String recoveryCommand = "mv " + log + " " + log + ".damaged";
      assertThat(damaged.readDaemonLog())
          .contains("acknowledged index", "lost data", recoveryCommand);

      ExternalCommand.run(List.of(recoveryCommand.split(" "))).assertSuccess();
      damaged.start();
      cluster.awaitSessionCount("f1", SOME);
      leader.pound("f1").simulateClientRequests("after-", SOME);
      cluster.awaitSessionCount("f1", 2 * SOME);
      assertThat(leader.runCtl("digest").exitCode()).isZero();
    }
  }

  /**
   * With its whole data directory gone, the member has no record of earlier acknowledgements. It
   * starts as a new member and catches up from the leader.
   */
  @Test
  void wipedMemberCatchesUpAndCountsTowardsQuorumAgain() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SOME);
      cluster.awaitSessionCount("f1", SOME);
      TestClusterMember emptied = cluster.followers().get(0);
      emptied.kill();
      emptied.deleteDataDirectory();
      emptied.start();
      cluster.awaitSessionCount("f1", SOME);

      cluster.followers().stream().filter(one -> one != emptied).forEach(TestClusterMember::kill);
      leader.pound("f1").simulateClientRequests("with-it-", SOME);
      cluster.awaitSessionCount("f1", 2 * SOME);
    }
  }

  /**
   * Deletes the member's Raft log segments and snapshots, and returns the directory that contained
   * them.
   */
  private static Path deleteLogAndSnapshots(TestClusterMember member) throws IOException {
    List<Path> lost;
    try (Stream<Path> files = Files.walk(member.dataDirectory())) {
      lost =
          files
              .filter(file -> file.getFileName().toString().matches("ssyncd-.*\\.(log|snapshot)"))
              .toList();
    }
    for (Path file : lost) {
      Files.delete(file);
    }
    return lost.get(0).getParent();
  }
}
