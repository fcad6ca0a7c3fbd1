package io.ssyncd.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.internal.LogMember;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Contract tests for membership changes, which every {@link ReplicatedLog} implementation must
 * pass.
 */
public abstract class MembersContract {
  @TempDir Path directory;

  /**
   * Creates an unstarted log. An implementation that stores segment files should use small ones.
   */
  protected abstract ReplicatedLog create(LogConfig config);

  /** Stops the log abruptly, as if its process had crashed. */
  protected abstract void kill(ReplicatedLog log);

  private LogCluster cluster(int members) throws Exception {
    return new LogCluster(directory, members, this::create, this::kill);
  }

  private static void add(Node contactedMember, LogConfig newcomer) throws Exception {
    contactedMember.log().addMember(newcomer.member(), newcomer.self()).get(15, TimeUnit.SECONDS);
  }

  private static void remove(Node contactedMember, String name) throws Exception {
    contactedMember.log().removeMember(name, false).get(15, TimeUnit.SECONDS);
  }

  private static List<String> voters(Node node) {
    return node.log().members().stream().filter(LogMember::voter).map(LogMember::name).toList();
  }

  private static void awaitVoters(LogCluster cluster, String... names) {
    await()
        .atMost(LogCluster.TIMEOUT)
        .untilAsserted(
            () -> {
              for (Node node : cluster.all()) {
                assertThat(voters(node)).as(node.name()).containsExactly(names);
              }
            });
  }

  private static void proposeMany(LogCluster cluster, String what, int count) throws Exception {
    for (int i = 0; i < count; i++) {
      cluster.leader().propose(what + i);
    }
  }

  @Test
  void newMemberThatKnowsOnlyOnePeerCatchesUpAndBecomesVoter() throws Exception {
    try (LogCluster cluster = cluster(3).withLongElectionTimeout().startAll()) {
      proposeMany(cluster, "before ", 50);
      LogConfig newcomer = cluster.newMemberConfig("m4", "m2");
      add(cluster.followers().get(0), newcomer);
      proposeMany(cluster, "meanwhile ", 10);
      Node fourth = cluster.start(newcomer);
      cluster.awaitConvergence();
      assertThat(fourth.machine().size()).isEqualTo(60);
      awaitVoters(cluster, "m1", "m2", "m3", "m4");
      for (Node node : cluster.all()) {
        assertThat(node.log().outside()).isNull();
        assertThat(node.log().members())
            .filteredOn(member -> member.name().equals("m4"))
            .extracting(LogMember::address)
            .containsExactly(newcomer.self().text());
      }
      // After one original member is killed, the quorum of three out of four needs the new member's
      // vote.
      cluster.kill(
          cluster.followers().stream().filter(n -> !n.equals(fourth)).findFirst().get().name());
      assertThat(fourth.propose("with its vote").outcome()).isEqualTo(Outcome.APPLIED);
      fourth.log().transfer("m4").get(10, TimeUnit.SECONDS);
      assertThat(cluster.leader()).isSameAs(fourth);
    }
  }

  @Test
  void newMemberCatchesUpFromSnapshot() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      for (int i = 0; i < 30; i++) {
        cluster.leader().propose("x".repeat(100_000) + i);
      }
      for (Node node : cluster.all()) {
        node.log().snapshot().get(20, TimeUnit.SECONDS);
      }
      LogConfig newcomer = cluster.newMemberConfig("m4", "m1", "m2", "m3");
      add(cluster.leader(), newcomer);
      Node fourth = cluster.start(newcomer);
      cluster.awaitConvergence();
      assertThat(fourth.machine().size()).isEqualTo(30);
      awaitVoters(cluster, "m1", "m2", "m3", "m4");
    }
  }

  @Test
  void nodeNotYetAddedDoesNotDisruptCluster() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      cluster.leader().propose("one");
      final long term = cluster.leader().log().status().term();
      LogConfig newcomer = cluster.newMemberConfig("m4", "m1", "m2", "m3");
      Node nonMember = cluster.start(newcomer);
      await().atMost(LogCluster.TIMEOUT).until(() -> nonMember.log().outside() != null);
      assertThat(nonMember.log().outside())
          .contains("ssyncdctl member add m4 " + newcomer.self().text());
      assertThat(nonMember.log().status().quorum()).isFalse();
      assertThatThrownBy(() -> add(nonMember, newcomer))
          .hasCauseInstanceOf(LogUnavailableException.class);
      proposeMany(cluster, "more ", 20);
      assertThat(nonMember.machine().size()).isZero();
      assertThat(cluster.leader().log().status().term()).isEqualTo(term);

      add(cluster.leader(), newcomer);
      awaitVoters(cluster, "m1", "m2", "m3", "m4");
      cluster.awaitConvergence();
      assertThat(nonMember.log().outside()).isNull();
    }
  }

  @Test
  void deadMemberCanBeReplacedByEmptyMemberWithSameName() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      proposeMany(cluster, "before ", 20);
      String dead = cluster.followers().get(0).name();
      cluster.kill(dead);
      remove(cluster.followers().get(0), dead);
      proposeMany(cluster, "with two ", 20);
      cluster.wipe(dead);
      Node contactedMember = cluster.leader();
      contactedMember.log().addMember(dead, cluster.config(dead).self()).get(15, TimeUnit.SECONDS);
      Node back = cluster.start(dead);
      cluster.awaitConvergence();
      assertThat(back.machine().size()).isEqualTo(40);
      awaitVoters(cluster, "m1", "m2", "m3");
    }
  }

  @Test
  void memberCatchesUpAfterLosingItsDataDirectory() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      String away = cluster.followers().get(0).name();
      for (int i = 0; i < 30; i++) {
        cluster.leader().propose("x".repeat(100_000) + i);
      }
      cluster.awaitConvergence();
      for (Node node : cluster.all()) {
        node.log().snapshot().get(20, TimeUnit.SECONDS);
      }
      // Wipe the member twice, so that the leader has to resend a snapshot that it already sent
      // once.
      for (int round = 0; round < 2; round++) {
        cluster.kill(away);
        cluster.wipe(away);
        cluster.leader().propose("round " + round);
        cluster.start(away);
        cluster.awaitConvergence();
        assertThat(cluster.node(away).machine().size()).isEqualTo(31 + round);
      }
      assertThat(cluster.node(away).propose("of its own").outcome()).isEqualTo(Outcome.APPLIED);
      awaitVoters(cluster, "m1", "m2", "m3");
    }
  }

  @Test
  void removedMemberReportsRemovalAndClusterKeepsCommitting() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node gone = cluster.followers().get(0);
      remove(gone, gone.name());
      await().atMost(LogCluster.TIMEOUT).until(() -> gone.log().outside() != null);
      assertThat(gone.log().outside()).contains("member add " + gone.name());
      final long term = cluster.leader().log().status().term();
      proposeMany(cluster, "without it ", 20);
      await().atMost(LogCluster.TIMEOUT).until(() -> !gone.log().status().quorum());
      assertThat(cluster.leader().log().status().term()).isEqualTo(term);
      assertThat(gone.machine().size()).isZero();
      // A removed member can be added again with its existing data directory.
      cluster.leader().log().addMember(gone.name(), cluster.config(gone.name()).self()).get();
      cluster.awaitConvergence();
      awaitVoters(cluster, "m1", "m2", "m3");
    }
  }

  @Test
  void removedLeaderTransfersLeadershipFirst() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node old = cluster.leader();
      old.propose("one");
      remove(old, old.name());
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> old.log().outside() != null && !old.isLeader());
      cluster.kill(old.name());
      assertThat(cluster.leader().propose("two").outcome()).isEqualTo(Outcome.APPLIED);
      cluster.awaitConvergence();
    }
  }

  @Test
  void rejectsInvalidMembershipChangesWithReason() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node contactedMember = cluster.followers().get(0);
      assertThatThrownBy(() -> remove(contactedMember, "nobody"))
          .hasCauseInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("nobody")
          .hasMessageContaining("m1");
      assertThatThrownBy(
              () ->
                  contactedMember
                      .log()
                      .addMember("m4", cluster.config("m1").self())
                      .get(15, TimeUnit.SECONDS))
          .hasCauseInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("the address of m1");
      String dead =
          cluster.followers().stream()
              .filter(n -> !n.equals(contactedMember))
              .findFirst()
              .get()
              .name();
      cluster.kill(dead);
      Node leader = cluster.leader();
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  leader.log().members().stream()
                      .noneMatch(member -> member.name().equals(dead) && member.reachable()));
      assertThatThrownBy(() -> remove(leader, contactedMember.name()))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContaining(dead)
          .hasMessageContaining("--force");
      awaitVoters(cluster, "m1", "m2", "m3");
      remove(contactedMember, dead);
      remove(cluster.leader(), contactedMember.name());
      Node last = cluster.leader();
      cluster.kill(contactedMember.name());
      assertThatThrownBy(() -> remove(last, last.name()))
          .hasCauseInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("last voter");
      assertThat(last.propose("alone").outcome()).isEqualTo(Outcome.APPLIED);
    }
  }

  @Test
  void allowsOnlyOneMembershipChangeAtATime() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      LogConfig fourth = cluster.newMemberConfig("m4", "m1");
      LogConfig fifth = cluster.newMemberConfig("m5", "m1");
      add(cluster.leader(), fourth);
      add(cluster.leader(), fourth);
      assertThatThrownBy(() -> add(cluster.leader(), fifth))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContaining("m4");
      // Removing the member that never started allows the next membership change.
      remove(cluster.leader(), "m4");
      add(cluster.leader(), fifth);
      cluster.start(fifth);
      awaitVoters(cluster, "m1", "m2", "m3", "m5");
    }
  }

  @Test
  void membershipSurvivesRestartWithStaleConfiguration() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      LogConfig newcomer = cluster.newMemberConfig("m4", "m1");
      add(cluster.leader(), newcomer);
      cluster.start(newcomer);
      awaitVoters(cluster, "m1", "m2", "m3", "m4");
      remove(cluster.node("m4"), "m3");
      cluster.kill("m3");
      awaitVoters(cluster, "m1", "m2", "m4");
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      cluster.node("m1").log().snapshot().get(20, TimeUnit.SECONDS);
      for (String name : List.of("m1", "m2", "m4")) {
        cluster.kill(name);
      }
      // The static configurations of m1 and m2 are stale: they list the removed m3 and omit the
      // added m4.
      cluster.start("m1");
      cluster.start("m2");
      cluster.start(newcomer);
      awaitVoters(cluster, "m1", "m2", "m4");
      cluster.leader().propose("two");
      cluster.awaitConvergence();
    }
  }

  @Test
  void aMemberThatWasDownLearnsTheNewAddressOfAnother() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      String down = cluster.followers().get(0).name();
      String moving = cluster.followers().get(1).name();
      cluster.kill(down);
      LogConfig.MemberAddress elsewhere = cluster.newMemberConfig("elsewhere").self();
      cluster.leader().log().addMember(moving, elsewhere).get(15, TimeUnit.SECONDS);
      Node back = cluster.start(down);
      await()
          .atMost(LogCluster.TIMEOUT)
          .untilAsserted(
              () ->
                  assertThat(back.log().members())
                      .filteredOn(member -> member.name().equals(moving))
                      .extracting(LogMember::address)
                      .containsExactly(elsewhere.text()));
    }
  }

  @Test
  void allMembersSeeAddedWitnessAsWitness() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      LogConfig newcomer = cluster.newMemberConfig("w1", "m1");
      LogConfig.MemberAddress witness =
          new LogConfig.MemberAddress(newcomer.self().host(), newcomer.self().port(), true);
      cluster.leader().log().addMember("w1", witness).get(15, TimeUnit.SECONDS);
      cluster.start(newcomer);
      awaitVoters(cluster, "m1", "m2", "m3", "w1");
      for (Node node : cluster.all()) {
        assertThat(node.log().members())
            .filteredOn(LogMember::witness)
            .extracting(LogMember::name)
            .containsExactly("w1");
      }
    }
  }
}
