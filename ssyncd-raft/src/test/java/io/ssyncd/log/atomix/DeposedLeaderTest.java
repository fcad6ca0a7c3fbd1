package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.RaftServer.Role;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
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

  private StandaloneRaftServer server;

  @BeforeEach
  void open() throws Exception {
    server = StandaloneRaftServer.openGuarded(directory, Duration.ofMinutes(10));
  }

  @AfterEach
  void close() {
    server.close();
  }

  private void transitionTo(Role role) throws Exception {
    new RaftThreadExecutor(server.context)
        .runAndWait(
            () -> {
              server.context.setTerm(2);
              server.context.transition(role);
            },
            Duration.ofSeconds(10));
    assertThat(server.context.getRole()).isEqualTo(role);
  }

  private void assertFollowsMemberAInTerm7() {
    assertThat(server.context.getRole()).isEqualTo(Role.FOLLOWER);
    assertThat(server.context.getTerm()).isEqualTo(7);
    assertThat(server.context.getLeader().memberId().id()).isEqualTo("A");
  }

  @ParameterizedTest
  @EnumSource(
      value = RaftServer.Role.class,
      names = {"LEADER", "CANDIDATE"})
  void stepsDownOnConfigureRequestWithNewerTerm(Role role) throws Exception {
    transitionTo(role);
    server.configure("A", 7);
    assertFollowsMemberAInTerm7();
  }

  @Test
  void stepsDownOnInstallSnapshotWithNewerTerm() throws Exception {
    transitionTo(Role.LEADER);
    server.install("A", 7, 1000, new byte[] {1});
    assertFollowsMemberAInTerm7();
  }

  @Test
  void staysLeaderOnRequestsWithOlderTerm() throws Exception {
    transitionTo(Role.LEADER);
    assertThatThrownBy(() -> server.configure("A", 1)).isInstanceOf(ExecutionException.class);
    assertThat(server.install("A", 1, 1000, new byte[] {1}).status())
        .isEqualTo(RaftResponse.Status.ERROR);
    assertThat(server.context.getRole()).isEqualTo(Role.LEADER);
  }
}
