package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.storage.system.MetaStore;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how member C takes part in an election while another member's disk is slow. */
class SlowElectionTest {
  private static final Duration ELECTION = Duration.ofMinutes(10);

  @TempDir Path directory;

  @Test
  void onlyACandidateWaitsLongerAndOnlyWhileADiskIsSlow() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, ELECTION)) {
      server.flushes.recordPeerFlush("A", Duration.ofSeconds(1));
      assertThat(server.context.getElectionTimeout()).isEqualTo(ELECTION);

      onRaftThread(server, () -> server.context.transition(RaftServer.Role.CANDIDATE));
      assertThat(server.context.getElectionTimeout()).isEqualTo(ELECTION.plusSeconds(12));

      server.flushes.recordPeerFlush("A", Duration.ofMillis(2));
      assertThat(server.context.getElectionTimeout()).isEqualTo(ELECTION);
    }
  }

  @Test
  void voterRequestsNoPreVotesUntilTheSlowElectionHasEnded() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, ELECTION)) {
      assertThat(server.grantsVote("A", 1)).isTrue();
      assertThat(sendsPreVote(server)).as("with healthy disks").isTrue();

      server.flushes.recordPeerFlush("B", Duration.ofSeconds(2));
      assertThat(sendsPreVote(server)).as("while B stores its vote").isFalse();

      server.heartbeat("A", 1);
      assertThat(sendsPreVote(server)).as("once the term has had a leader").isTrue();
    }
  }

  @Test
  void voteThatAnEarlierReleaseLeftInAtomixsFileDoesNotBlockLaterVotes() throws Exception {
    MetaStore earlier;
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, ELECTION)) {
      assertThat(server.grantsVote("A", 1)).isTrue();
      assertThat(server.context.getMetaStore().loadVote()).isNull();
      earlier = server.storage.openMetaStore();
    }
    earlier.storeVote(MemberId.from("A"));
    earlier.close();

    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, ELECTION)) {
      assertThat(server.grantsVote("B", 1)).isFalse();
      onRaftThread(server, () -> server.context.setTerm(2));
    }
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, ELECTION)) {
      assertThat(server.grantsVote("B", 2)).isTrue();
    }
  }

  private static boolean sendsPreVote(StandaloneRaftServer server) throws TimeoutException {
    int before = server.sentCount("poll");
    PollRequest request =
        PollRequest.builder()
            .withTerm(1)
            .withCandidate(MemberId.from("C"))
            .withLastLogIndex(0)
            .withLastLogTerm(0)
            .build();
    onRaftThread(
        server,
        () -> {
          var unused = server.context.getProtocol().poll(MemberId.from("A"), request);
        });
    return server.sentCount("poll") > before;
  }

  private static void onRaftThread(StandaloneRaftServer server, Runnable task)
      throws TimeoutException {
    new RaftThreadExecutor(server.context).runAndWait(task, LogCluster.TIMEOUT);
  }
}
