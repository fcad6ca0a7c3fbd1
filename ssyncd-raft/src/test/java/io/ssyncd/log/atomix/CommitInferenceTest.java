package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests when a follower commits an entry without the leader's announcement. */
@Tag("raft")
@Tag("short")
class CommitInferenceTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;
  private final FaultyNetwork network = new FaultyNetwork();
  private CompletableFuture<?> proposal = CompletableFuture.completedFuture(null);

  @Test
  void followerCommitsOnlyAMatchingEntryThatTheLeaderHasFlushed() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, NEVER)) {
      List<RaftLogEntry> entries = server.proposals(1, 4);
      assertThat(server.append("A", 1, 0, 0, entries.subList(0, 2), 1))
          .isNotInstanceOf(FlushedAppend.Response.class);
      assertThat(server.append(flushed(entries, 4)).succeeded()).isFalse();
      server.tick();
      assertThat(server.context.getCommitIndex()).isEqualTo(1);

      assertThat(server.append(flushed(entries, 3))).isInstanceOf(FlushedAppend.Response.class);

      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> server.machine.entries().equals(List.of("2", "3")));
    }
  }

  @Test
  void followerCommitsNothingForADeposedLeader() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, NEVER)) {
      List<RaftLogEntry> entries = server.proposals(1, 3);
      server.append("A", 1, 0, 0, entries, 2);
      assertThat(server.grantsVote("B", 2)).isTrue();

      assertThat(server.append(flushed(entries, 3)).succeeded()).isFalse();

      server.tick();
      assertThat(server.context.getCommitIndex()).isEqualTo(2);
    }
  }

  private static AppendRequest flushed(List<RaftLogEntry> entries, int index) {
    return new FlushedAppend.Request(
        new AppendRequest(1, "A", index - 1, 1, entries.subList(index - 1, index), index - 1));
  }

  @Test
  void entryThatOnlyOneFollowerKnewAsCommittedSurvivesThatFollower() throws Exception {
    try (LogCluster cluster = start(3)) {
      // An attempt fails if an internal entry or a heartbeat is in flight when the network is cut.
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  followerAppliesWithoutResponding(
                      cluster,
                      follower -> {
                        List<String> applied = List.copyOf(follower.machine().entries());
                        assertThat(cluster.all())
                            .filteredOn(node -> node.machine().size() == applied.size())
                            .containsExactly(follower);
                        cluster.kill(follower.name());
                        network.heal();
                        await()
                            .atMost(LogCluster.TIMEOUT)
                            .until(
                                () ->
                                    cluster.all().stream()
                                        .allMatch(
                                            node -> node.machine().entries().equals(applied)));
                      }));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 5})
  void twoCopiesCommitNothingAmongMoreThanThreeVoters(int voters) throws Exception {
    try (LogCluster cluster = start(voters)) {
      assertThat(followerAppliesWithoutResponding(cluster, follower -> {})).isFalse();
    }
  }

  /** Without flushes, the speed of the disk cannot decide which request the leader sends. */
  private LogCluster start(int members) throws Exception {
    return new LogCluster(
            directory,
            members,
            config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
            log -> ((AtomixLog) log).abort())
        .startAll();
  }

  /** Proposes an entry while the only working link leads from the leader to one follower. */
  private boolean followerAppliesWithoutResponding(LogCluster cluster, Consumer<Node> onApplied)
      throws Exception {
    network.heal();
    await().atMost(LogCluster.TIMEOUT).until(proposal::isDone);
    cluster.leader().propose("before");
    cluster.awaitConvergence();
    Node leader = cluster.leader();
    Node follower = cluster.followers().get(0);
    int applied = follower.machine().size();
    leader.log().setAnnounceEveryCommit(true);
    cluster.all().stream()
        .filter(node -> !node.equals(leader) && !node.equals(follower))
        .forEach(node -> network.isolate(node.name(), cluster.names()));
    network.cutOneWay(follower.name(), leader.name());

    proposal = leader.proposeAsync("inferred");
    CompletableFuture<?> attempt = proposal.copy().orTimeout(500, TimeUnit.MILLISECONDS);
    await()
        .atMost(LogCluster.TIMEOUT)
        .until(() -> attempt.isDone() || follower.machine().size() > applied);

    boolean inferred = follower.machine().size() > applied;
    if (inferred) {
      onApplied.accept(follower);
    }
    return inferred;
  }
}
