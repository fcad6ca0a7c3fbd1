package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.RaftRequestTimeout;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SuccessorCatchUpWaiterTest {
  private static final MemberId A = MemberId.from("A");

  @TempDir Path directory;

  private static void runOnRaftThread(StandaloneRaftServer server, Runnable task) throws Exception {
    new RaftThreadExecutor(server.context).runAndWait(task, Duration.ofSeconds(10));
  }

  /** Makes the server the leader. The followers never respond and never start an election. */
  private static void forceLeaderRole(StandaloneRaftServer server) throws Exception {
    runOnRaftThread(
        server,
        () -> {
          server.context.setTerm(1);
          server.context.transition(RaftServer.Role.LEADER);
        });
  }

  private static boolean awaitResult(CompletableFuture<Boolean> transferAllowed) throws Exception {
    return transferAllowed.get(10, TimeUnit.SECONDS);
  }

  /**
   * Regression test: the leader waited 3 s for the target to catch up, and then stepped down
   * although the target's request had timed out after 1 s.
   */
  @Test
  void catchUpTimeoutIsShorterThanTransferRequestTimeout() {
    for (int millis : new int[] {1, 500, 1_500, 20_000}) {
      Duration election = Duration.ofMillis(millis);
      assertThat(SuccessorCatchUpWaiter.catchUpTimeout(election))
          .isLessThan(RaftRequestTimeout.forElectionTimeout(election));
    }
  }

  @Test
  void nonLeaderDoesNotWaitForSuccessorToCatchUp() throws Exception {
    try (StandaloneRaftServer server =
        new StandaloneRaftServer(directory, Duration.ofMinutes(10))) {
      assertThat(
              awaitResult(
                  new SuccessorCatchUpWaiter(server.context).awaitCatchUp(A, Duration.ZERO)))
          .isTrue();
    }
  }

  @Test
  void allowsHandoverOnceSuccessorHasCaughtUp() throws Exception {
    try (StandaloneRaftServer server =
        new StandaloneRaftServer(directory, Duration.ofMinutes(10))) {
      SuccessorCatchUpWaiter handover = new SuccessorCatchUpWaiter(server.context);
      forceLeaderRole(server);
      CompletableFuture<Boolean> transferAllowed = handover.awaitCatchUp(A, Duration.ZERO);
      runOnRaftThread(server, () -> assertThat(transferAllowed).as("A holds nothing").isNotDone());
      runOnRaftThread(
          server,
          () ->
              server
                  .context
                  .getCluster()
                  .getMemberState(A)
                  .setMatchIndex(server.context.getLogWriter().getLastIndex()));
      assertThat(awaitResult(transferAllowed)).isTrue();
    }
  }

  @Test
  void rejectsHandoverIfSuccessorDoesNotCatchUpInTime() throws Exception {
    try (StandaloneRaftServer server =
        new StandaloneRaftServer(directory, Duration.ofMinutes(10))) {
      forceLeaderRole(server);
      server.context.setElectionTimeout(Duration.ofMillis(20));
      assertThat(
              awaitResult(
                  new SuccessorCatchUpWaiter(server.context).awaitCatchUp(A, Duration.ZERO)))
          .isFalse();
    }
  }
}
