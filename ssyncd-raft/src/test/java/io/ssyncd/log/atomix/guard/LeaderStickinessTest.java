package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.RaftServer.Role;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.ServerThread;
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
  private StandaloneRaftServer c;

  @BeforeEach
  void open() throws Exception {
    c = StandaloneRaftServer.guarded(directory, ELECTION);
  }

  @AfterEach
  void close() {
    c.close();
  }

  private void onServer(Runnable task) throws Exception {
    new ServerThread(c.context).runAndWait(task, Duration.ofSeconds(10));
  }

  @Test
  void rejectsPreVoteWhileInContactWithLeader() throws Exception {
    c.heartbeat("A", 3);

    assertThat(c.grantsPreVote("B", 3)).isFalse();
    assertThat(c.grantsPreVote("B", 9)).isFalse();
    assertThat(c.context.getTerm()).isEqualTo(3);
    assertThat(c.context.getLeader().memberId().id()).isEqualTo("A");
  }

  @Test
  void grantsPreVoteOneHeartbeatBeforeOwnElectionTimeout() throws Exception {
    c.heartbeat("A", 3);
    c.contactClock.addAndGet(ELECTION.minus(LogConfig.HEARTBEAT).toNanos() + 1);
    onServer(() -> c.context.setHeartbeatInterval(LogConfig.HEARTBEAT));

    assertThat(c.grantsPreVote("B", 3)).isTrue();
  }

  @Test
  void grantsAPreVoteWithoutALeader() throws Exception {
    assertThat(c.grantsPreVote("B", 3)).isTrue();
  }

  @Test
  void votesForTransferTargetWhileInContactWithLeader() throws Exception {
    c.heartbeat("A", 3);

    assertThat(c.grantsVote("B", 4)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ownPreVoteNeedsAMajorityAndKeepsTheTerm(boolean granted) throws Exception {
    c.heartbeat("A", 3);
    c.stubResponse(
        "poll",
        PollResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(3)
            .withAccepted(granted)
            .build());
    AtomicInteger majorities = new AtomicInteger();

    onServer(() -> new PreVote(c.context, majorities::incrementAndGet).start());
    // The empty task above ran on the Raft thread after the pre-vote responses were handled.
    onServer(() -> {});

    assertThat(c.sentCount("poll")).isEqualTo(2);
    assertThat(majorities).hasValue(granted ? 1 : 0);
    assertThat(c.context.getTerm()).isEqualTo(3);
  }

  @Test
  void aLeaderStepsDownOnlyWhenNoMajorityResponds() throws Exception {
    AtomicBoolean majority = new AtomicBoolean(true);
    CheckQuorum check = new CheckQuorum(c.context, majority::get, 0);
    onServer(
        () -> {
          c.context.setTerm(1);
          c.context.transition(Role.LEADER);
        });

    tick(check, 1, 20);
    majority.set(false);
    tick(check, 21, 26);
    assertThat(c.context.getRole()).isEqualTo(Role.LEADER);

    tick(check, 27, 27);
    assertThat(c.context.getRole()).isEqualTo(Role.FOLLOWER);
    assertThat(c.context.getLeader()).isNull();
  }

  /**
   * Runs the quorum check at each time in the inclusive range. Times are multiples of the election
   * timeout.
   */
  private void tick(CheckQuorum check, int from, int to) throws Exception {
    for (int time = from; time <= to; time++) {
      long now = ELECTION.toNanos() * time;
      onServer(() -> check.tick(now));
    }
  }
}
