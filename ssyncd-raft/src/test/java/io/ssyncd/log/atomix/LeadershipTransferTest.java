package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.internal.LogMember;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Tests which successor a departing leader chooses. Members m1 to m3 are balancers, and m4 is a
 * witness.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
class LeadershipTransferTest {
  @TempDir Path directory;

  private final FaultyNetwork network = new FaultyNetwork();

  private LogCluster startCluster(int members) throws Exception {
    return new LogCluster(
            directory,
            members,
            config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
            log -> ((AtomixLog) log).abort())
        .withLongElectionTimeout()
        .startAll();
  }

  /**
   * Regression test: the transfer target started an election at once, although it lacked the newest
   * entry. This deposed the leader without electing the target, and could repeat forever when a
   * witness had a slow disk.
   */
  @Test
  void leaderKeepsLeadershipIfTransferTargetIsUnreachable() throws Exception {
    try (LogCluster cluster = startCluster(3)) {
      Node leader = cluster.leader();
      Node successor = cluster.followers().get(0);
      network.cutOneWay(leader.name(), successor.name());
      leader.propose("the heir does not hear of it");
      await().atMost(LogCluster.TIMEOUT).until(() -> successor.log().status().leader() == null);
      long term = leader.log().status().term();
      CompletableFuture<Void> leads = successor.log().transfer(successor.name());
      network.heal();
      leads.get(10, TimeUnit.SECONDS);
      // A busy machine may need a second election. Disrupting the leader would have taken at least
      // three terms.
      assertThat(successor.log().status().term()).isBetween(term + 1, term + 2);
      cluster.awaitConvergence();
    }
  }

  /**
   * Regression test: the leader committed further entries with the third member while it waited for
   * the successor, which then lost the election.
   */
  @Test
  void slowSuccessorWinsFirstElectionDuringWrites() throws Exception {
    try (LogCluster cluster = startCluster(3)) {
      Node leader = cluster.leader();
      Node successor = cluster.followers().get(0);
      Node writer = cluster.followers().get(1);
      network.addRandomDelay(leader.name(), successor.name(), 60);
      network.addRandomDelay(successor.name(), leader.name(), 60);
      AtomicBoolean stop = new AtomicBoolean();
      CompletableFuture<Integer> written = writeUntil(stop, writer, 0);
      await().atMost(LogCluster.TIMEOUT).until(() -> successor.machine().size() >= 20);
      long term = leader.log().status().term();
      successor.log().transfer(successor.name()).get(10, TimeUnit.SECONDS);
      assertThat(successor.log().status().term()).isEqualTo(term + 1);
      stop.set(true);
      List<String> expected =
          IntStream.range(0, written.get(10, TimeUnit.SECONDS)).mapToObj(String::valueOf).toList();
      cluster.awaitConvergence();
      assertThat(successor.machine().entries()).isEqualTo(expected);
    }
  }

  /** Proposes consecutive numbers, and completes with the first one that it did not propose. */
  private static CompletableFuture<Integer> writeUntil(AtomicBoolean stop, Node writer, int next) {
    return stop.get()
        ? CompletableFuture.completedFuture(next)
        : writer
            .proposeAsync(String.valueOf(next))
            .thenCompose(committed -> writeUntil(stop, writer, next + 1));
  }

  /**
   * Makes each member publish its rank, and makes all members choose successors by that rank
   * instead of by name.
   */
  private static void publishRanks(LogCluster cluster, Node leader, List<String> worstFirst) {
    for (Node node : cluster.all()) {
      String rankText = String.valueOf(worstFirst.indexOf(node.name()));
      node.log().publish(rankText.getBytes(StandardCharsets.UTF_8));
      node.log().preferHeirs(Comparator.comparing(LeadershipTransferTest::statusMessageOf));
    }
    await()
        .atMost(LogCluster.TIMEOUT)
        .until(
            () ->
                leader.log().members().stream()
                    .allMatch(member -> member.reachable() && !statusMessageOf(member).isEmpty()));
  }

  private static String statusMessageOf(LogMember member) {
    byte[] statusMessage = member.notice();
    return statusMessage == null ? "" : new String(statusMessage, StandardCharsets.UTF_8);
  }

  private static Node nonWitnessLeader(LogCluster cluster) throws Exception {
    Node leader = cluster.leader();
    if (leader.name().equals("m4")) {
      leader.log().transfer("m1").get();
      leader = cluster.leader();
    }
    return leader;
  }

  private static List<String> successors(Node leader) {
    return List.of("m1", "m2", "m3").stream().filter(name -> !name.equals(leader.name())).toList();
  }

  @Test
  void leaderHandsOverToPreferredSuccessorOnShutdown() throws Exception {
    try (LogCluster cluster = startCluster(4)) {
      Node leader = nonWitnessLeader(cluster);
      List<String> successors = successors(leader);
      publishRanks(cluster, leader, List.of(successors.get(0), successors.get(1), "m4"));
      long term = leader.log().status().term();
      cluster.stop(leader.name());
      assertThat(cluster.leader().name()).isEqualTo(successors.get(1));
      assertThat(cluster.leader().log().status().term()).isEqualTo(term + 1);
    }
  }

  @Test
  void removedLeaderHandsOverToPreferredSuccessor() throws Exception {
    try (LogCluster cluster = startCluster(4)) {
      Node leader = nonWitnessLeader(cluster);
      List<String> successors = successors(leader);
      publishRanks(cluster, leader, List.of(successors.get(0), successors.get(1), "m4"));
      RecordingListener others = cluster.node(successors.get(0)).listener();
      long term = leader.log().status().term();
      leader.log().removeMember(leader.name(), false).get();
      assertThat(others.events()).contains("leader " + successors.get(1) + " " + (term + 1));
    }
  }
}
