package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftStallWatchdogTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  /**
   * After this many failed requests, Atomix backs off from a member until 60 s after the first
   * failure.
   */
  private static final int FAILURES = 30;

  @TempDir Path directory;

  /** With plain Atomix, the leader sends nothing to a reconnected member for up to a minute. */
  @Test
  void leaderResetsRetryBackoffWhenFollowerIsReachableAgain() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      RaftThreadExecutor thread = new RaftThreadExecutor(server.context);
      Duration timeout = Duration.ofSeconds(10);
      thread.runAndWait(
          () -> {
            server.context.setTerm(1);
            server.context.transition(RaftServer.Role.LEADER);
          },
          timeout);
      RaftMemberContext back = server.context.getCluster().getMemberState(MemberId.from("A"));
      RaftMemberContext away = server.context.getCluster().getMemberState(MemberId.from("B"));
      RaftStallWatchdog liveness =
          new RaftStallWatchdog(
              server.context, new LastContactTracker(), name -> name.equals("A"), () -> true);
      thread.runAndWait(
          () -> {
            for (int i = 0; i < FAILURES; i++) {
              back.incrementFailureCount();
              away.incrementFailureCount();
            }
            liveness.recoverStalledElectionOrReplication();
          },
          timeout);
      assertThat(back.getFailureCount()).isZero();
      assertThat(away.getFailureCount()).isEqualTo(FAILURES);
    }
  }
}
