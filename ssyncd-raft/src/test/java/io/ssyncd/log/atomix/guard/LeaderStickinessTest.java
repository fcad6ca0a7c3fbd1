package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.RaftServer.Role;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests with manual clocks that a leader is replaced only after losing its quorum (Ongaro's
 * dissertation, sections 4.2.3, 6.2 and 9.6).
 */
class LeaderStickinessTest {
  private static final Duration ELECTION = Duration.ofMinutes(10);

  @TempDir Path directory;
  private StandaloneRaftServer server;

  @BeforeEach
  void open() throws Exception {
    server = StandaloneRaftServer.openGuarded(directory, ELECTION);
  }

  @AfterEach
  void close() {
    server.close();
  }

  private void runOnRaftThread(Runnable task) throws Exception {
    new RaftThreadExecutor(server.context).runAndWait(task, Duration.ofSeconds(10));
  }

  @Test
  void rejectsPreVoteWhileInContactWithLeader() throws Exception {
    server.heartbeat("A", 3);

    assertThat(server.grantsPreVote("B", 3)).isFalse();
    assertThat(server.grantsPreVote("B", 9)).isFalse();
    assertThat(server.context.getTerm()).isEqualTo(3);
    assertThat(server.context.getLeader().memberId().id()).isEqualTo("A");
  }

  @Test
  void grantsPreVoteShortlyBeforeElectionTimeout() throws Exception {
    server.heartbeat("A", 3);
    server.contactClock.addAndGet(ELECTION.minus(LogConfig.HEARTBEAT).toNanos() + 1);
    runOnRaftThread(() -> server.context.setHeartbeatInterval(LogConfig.HEARTBEAT));

    assertThat(server.grantsPreVote("B", 3)).isTrue();
  }

  @Test
  void grantsPreVoteWhenNoLeaderIsKnown() throws Exception {
    assertThat(server.grantsPreVote("B", 3)).isTrue();
  }

  @Test
  void votesForTransferTargetWhileInContactWithLeader() throws Exception {
    server.heartbeat("A", 3);

    assertThat(server.grantsVote("B", 4)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void preVoteSucceedsOnlyWithMajorityAndDoesNotIncrementTerm(boolean granted) throws Exception {
    server.heartbeat("A", 3);
    server.stubResponse(
        "poll",
        PollResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(3)
            .withAccepted(granted)
            .build());
    AtomicInteger majorities = new AtomicInteger();

    runOnRaftThread(() -> new PreVote(server.context, majorities::incrementAndGet).start());
    // The empty task above ran on the Raft thread after the pre-vote responses were handled.
    runOnRaftThread(() -> {});

    assertThat(server.sentCount("poll")).isEqualTo(2);
    assertThat(majorities).hasValue(granted ? 1 : 0);
    assertThat(server.context.getTerm()).isEqualTo(3);
  }

  @Test
  void aLeaderStepsDownOnlyWhenNoMajorityResponds() throws Exception {
    AtomicBoolean majority = new AtomicBoolean(true);
    CheckQuorum check = new CheckQuorum(server.context, majority::get, 0);
    runOnRaftThread(
        () -> {
          server.context.setTerm(1);
          server.context.transition(Role.LEADER);
        });

    tick(check, 1, 20);
    majority.set(false);
    tick(check, 21, 26);
    assertThat(server.context.getRole()).isEqualTo(Role.LEADER);

    tick(check, 27, 27);
    assertThat(server.context.getRole()).isEqualTo(Role.FOLLOWER);
    assertThat(server.context.getLeader()).isNull();
  }

  /**
   * Runs the quorum check at each time in the inclusive range. Times are multiples of the election
   * timeout.
   */
  private void tick(CheckQuorum check, int from, int to) throws Exception {
    for (int time = from; time <= to; time++) {
      long now = ELECTION.toNanos() * time;
      runOnRaftThread(() -> check.stepDownIfQuorumLost(now));
    }
  }
}
