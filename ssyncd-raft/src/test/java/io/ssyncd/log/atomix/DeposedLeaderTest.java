package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.RaftServer.Role;
import io.ssyncd.log.atomix.base.ServerThread;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests that a stale leader steps down when the first message from the new leader is a configure or
 * snapshot request instead of an append request (Raft paper, section 5.1).
 */
class DeposedLeaderTest {
  @TempDir Path directory;

  private StandaloneRaftServer c;

  @BeforeEach
  void open() throws Exception {
    c = StandaloneRaftServer.guarded(directory, Duration.ofMinutes(10));
  }

  @AfterEach
  void close() {
    c.close();
  }

  private void transitionTo(Role role) throws Exception {
    new ServerThread(c.context)
        .runAndWait(
            () -> {
              c.context.setTerm(2);
              c.context.transition(role);
            },
            Duration.ofSeconds(10));
    assertThat(c.context.getRole()).isEqualTo(role);
  }

  private void followsAInTerm7() {
    assertThat(c.context.getRole()).isEqualTo(Role.FOLLOWER);
    assertThat(c.context.getTerm()).isEqualTo(7);
    assertThat(c.context.getLeader().memberId().id()).isEqualTo("A");
  }

  @ParameterizedTest
  @EnumSource(
      value = RaftServer.Role.class,
      names = {"LEADER", "CANDIDATE"})
  void stepsDownOnConfigureRequestWithNewerTerm(Role role) throws Exception {
    transitionTo(role);
    c.configure("A", 7);
    followsAInTerm7();
  }

  @Test
  void stepsDownOnInstallSnapshotWithNewerTerm() throws Exception {
    transitionTo(Role.LEADER);
    c.install("A", 7, 1000, new byte[] {1});
    followsAInTerm7();
  }

  @Test
  void staysLeaderOnRequestsWithOlderTerm() throws Exception {
    transitionTo(Role.LEADER);
    assertThatThrownBy(() -> c.configure("A", 1)).isInstanceOf(ExecutionException.class);
    assertThatThrownBy(() -> c.install("A", 1, 1000, new byte[] {1}))
        .isInstanceOf(ExecutionException.class);
    assertThat(c.context.getRole()).isEqualTo(Role.LEADER);
  }
}
