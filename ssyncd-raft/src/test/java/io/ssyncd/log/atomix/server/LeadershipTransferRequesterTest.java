package io.ssyncd.log.atomix.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeadershipTransferRequesterTest {
  private static final Duration NEVER = Duration.ofMinutes(10);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  @TempDir Path directory;

  private static int electionListenerCount(RaftContext context)
      throws ReflectiveOperationException {
    Field listeners = RaftContext.class.getDeclaredField("electionListeners");
    listeners.setAccessible(true);
    return ((Set<?>) listeners.get(context)).size();
  }

  /**
   * Regression test: each attempt to take over leadership without a quorum leaked an election
   * listener.
   */
  @Test
  void becomeLeaderRemovesItsElectionListenerOnTimeout() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      int before = electionListenerCount(server.context);
      assertThatThrownBy(
              () ->
                  new LeadershipTransferRequester(server.context, Duration.ofMillis(20))
                      .becomeLeader()
                      .get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContaining("no leader");
      assertThat(electionListenerCount(server.context)).isEqualTo(before);
      assertThat(server.sentCount("transfer")).isZero();
    }
  }

  /**
   * Makes leader A accept a leadership transfer to the server, and waits until the server starts an
   * election.
   */
  private static CompletableFuture<Void> startTakeover(StandaloneRaftServer server)
      throws Exception {
    server.stubResponse(
        "transfer", TransferResponse.builder().withStatus(RaftResponse.Status.OK).build());
    server.heartbeat("A", 1);
    CompletableFuture<Void> leads =
        new LeadershipTransferRequester(server.context, Duration.ofSeconds(5)).becomeLeader();
    await().atMost(TIMEOUT).until(() -> server.sentCount("vote") > 0);
    return leads;
  }

  /**
   * Regression test: the member kept trying to take over, and deposed the newly elected leader too.
   */
  @Test
  void givesUpWhenAnotherMemberWinsElection() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      CompletableFuture<Void> leads = startTakeover(server);
      server.heartbeat("B", 3);
      assertThatThrownBy(() -> leads.get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContainingAll("B was elected", "term 3");
      assertThat(server.sentCount("transfer")).isEqualTo(1);
      assertThat(server.context.getTerm()).isEqualTo(3);
    }
  }

  @Test
  void requestsLeadershipTransferAgainIfOldLeaderIsReelected() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      CompletableFuture<Void> leads = startTakeover(server);
      server.heartbeat("A", 3);
      await().atMost(TIMEOUT).until(() -> server.sentCount("transfer") == 2);
      assertThat(leads).isNotDone();
    }
  }
}
