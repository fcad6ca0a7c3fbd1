package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.RaftServer.Role;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests with a manual clock when member C stands for election after its leader A falls silent. */
class StaggeredElectionTimerTest {
  private static final Duration ELECTION = Duration.ofMinutes(9);

  @TempDir Path directory;
  private StandaloneRaftServer server;
  private LastContactTracker lastContact;

  @BeforeEach
  void followLeader() throws Exception {
    server = StandaloneRaftServer.openGuarded(directory, ELECTION);
    server.heartbeat("A", 3);
    lastContact = new LastContactTracker(server.contactClock::get);
    lastContact.recordContact("A");
    respondToPreVotes(true);
  }

  @AfterEach
  void close() {
    server.close();
  }

  @ParameterizedTest
  @CsvSource({
    "B, 8, FOLLOWER",
    "B, 10, CANDIDATE",
    "none, 11, FOLLOWER",
    "none, 13, CANDIDATE",
    "C, 17, FOLLOWER"
  })
  void balancersTakeTurnsAndWitnessesHaveNone(String witness, int silentMinutes, Role expected)
      throws Exception {
    afterSilence(silentMinutes, () -> timer(witness).onTimer(Duration.ZERO));

    assertThat(server.context.getRole()).isEqualTo(expected);
  }

  @Test
  void rejectedPreVoteKeepsTheLeaderAndTheTerm() throws Exception {
    respondToPreVotes(false);

    afterSilence(10, () -> timer("B").onTimer(Duration.ZERO));

    assertThat(server.sentCount("poll")).isEqualTo(2);
    assertThat(server.context.getTerm()).isEqualTo(3);
    assertThat(server.context.getLeader().memberId().id()).isEqualTo("A");
  }

  @Test
  void heartbeatDuringThePreVoteCancelsTheElection() throws Exception {
    afterSilence(
        10,
        () -> {
          timer("B").onTimer(Duration.ZERO);
          lastContact.recordContact("A");
        });

    assertThat(server.context.getRole()).isEqualTo(Role.FOLLOWER);
  }

  @Test
  void stalledFollowerWaitsForAnotherHeartbeat() throws Exception {
    afterSilence(
        10,
        () -> {
          server.context.setHeartbeatInterval(Duration.ofMinutes(1));
          timer("B").onTimer(Duration.ofMinutes(2));
        });

    assertThat(server.sentCount("poll")).isZero();
  }

  private void respondToPreVotes(boolean granted) {
    server.stubResponse(
        "poll",
        PollResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(3)
            .withAccepted(granted)
            .build());
  }

  private StaggeredElectionTimer timer(String witness) {
    Map<String, LogConfig.MemberAddress> members = new HashMap<>();
    for (String name : List.of("A", "B", "C")) {
      members.put(name, new LogConfig.MemberAddress("127.0.0.1", 1, name.equals(witness)));
    }
    return new StaggeredElectionTimer(server.context, lastContact, () -> members);
  }

  private void afterSilence(int minutes, Runnable task) throws Exception {
    server.contactClock.addAndGet(Duration.ofMinutes(minutes).toNanos());
    RaftThreadExecutor thread = new RaftThreadExecutor(server.context);
    thread.runAndWait(task, Duration.ofSeconds(10));
    // This task runs after the responses to the pre-votes have been handled.
    thread.runAndWait(() -> {}, Duration.ofSeconds(10));
  }
}
