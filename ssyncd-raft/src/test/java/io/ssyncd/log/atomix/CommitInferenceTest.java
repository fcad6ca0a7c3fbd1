package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import io.ssyncd.log.atomix.guard.CommitInference;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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
      Node follower = null;
      // An attempt fails in the term's first second, or just after the previous commit.
      for (int attempt = 0; attempt < 20 && follower == null; attempt++) {
        follower = applyOnOneFollower(cluster);
      }
      assertThat(follower).isNotNull();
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
                      .allMatch(node -> node.machine().entries().equals(applied)));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "2, 0, 1, 1, true",
    "3, 0, 1, 1, true",
    "3, 2, 1, 1, true",
    "4, 0, 1, 1, false",
    "5, 0, 1, 1, false",
    "3, 0, 3, 1, false",
    "3, 0, 1, 2, false"
  })
  void needsAQuorumOfTwoACommittedConfigurationAndTheCurrentTerm(
      int voters, int learners, long configurationIndex, long term, boolean possible)
      throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      List<RaftMember> members = new ArrayList<>();
      for (String name : List.of("C", "A", "B", "D", "E").subList(0, voters + learners)) {
        RaftMember.Type type =
            members.size() < voters ? RaftMember.Type.ACTIVE : RaftMember.Type.PROMOTABLE;
        members.add(new DefaultRaftMember(MemberId.from(name), type, Instant.now()));
      }
      AppendRequest request =
          new AppendRequest(term, "C", 2, 1, server.proposals(1, 3).subList(2, 3), 2);

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                server
                    .context
                    .getCluster()
                    .configure(new Configuration(configurationIndex, 1, 1, members));
                assertThat(CommitInference.isPossible(server.context, MemberId.from("A"), request))
                    .isEqualTo(possible);
                assertThat(CommitInference.isPossible(server.context, MemberId.from("E"), request))
                    .isFalse();
              },
              LogCluster.TIMEOUT);
    }
  }

  /** Without flushes, the speed of the disk cannot decide which request the leader sends. */
  private LogCluster start(int members) throws Exception {
    return new LogCluster(
            directory,
            members,
            config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
            log -> ((AtomixLog) log).abort())
        .withLongElectionTimeout()
        .startAll();
  }

  /**
   * Proposes an entry while the only working link leads from the leader to one follower. Returns
   * that follower if it has applied the entry, and otherwise null.
   */
  private Node applyOnOneFollower(LogCluster cluster) throws Exception {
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

    return follower.machine().size() > applied ? follower : null;
  }
}
