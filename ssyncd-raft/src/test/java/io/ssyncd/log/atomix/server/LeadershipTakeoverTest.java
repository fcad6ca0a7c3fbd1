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

class LeadershipTakeoverTest {
  private static final Duration NEVER = Duration.ofMinutes(10);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  @TempDir Path directory;

  private static int listeners(RaftContext context) throws ReflectiveOperationException {
    Field listeners = RaftContext.class.getDeclaredField("electionListeners");
    listeners.setAccessible(true);
    return ((Set<?>) listeners.get(context)).size();
  }

  /**
   * Regression test: each attempt to take over leadership without a quorum leaked an election
   * listener.
   */
  @Test
  void removesElectionListenerAfterTimeout() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      int before = listeners(c.context);
      assertThatThrownBy(
              () ->
                  new LeadershipTakeover(c.context, Duration.ofMillis(20))
                      .becomeLeader()
                      .get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContaining("no leader");
      assertThat(listeners(c.context)).isEqualTo(before);
      assertThat(c.sentCount("transfer")).isZero();
    }
  }

  /**
   * Makes leader A accept a leadership transfer to the server, and waits until the server starts an
   * election.
   */
  private static CompletableFuture<Void> handedOver(StandaloneRaftServer c) throws Exception {
    c.stubResponse(
        "transfer", TransferResponse.builder().withStatus(RaftResponse.Status.OK).build());
    c.heartbeat("A", 1);
    CompletableFuture<Void> leads = new LeadershipTakeover(c.context).becomeLeader();
    await().atMost(TIMEOUT).until(() -> c.sentCount("vote") > 0);
    return leads;
  }

  /**
   * Regression test: the member kept trying to take over, and deposed the newly elected leader too.
   */
  @Test
  void givesUpWhenAnotherMemberWinsElection() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      CompletableFuture<Void> leads = handedOver(c);
      c.heartbeat("B", 3);
      assertThatThrownBy(() -> leads.get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContainingAll("B was elected", "term 3");
      assertThat(c.sentCount("transfer")).isEqualTo(1);
      assertThat(c.context.getTerm()).isEqualTo(3);
    }
  }

  @Test
  void retriesTransferWhenOldLeaderIsReelected() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      CompletableFuture<Void> leads = handedOver(c);
      c.heartbeat("A", 3);
      await().atMost(TIMEOUT).until(() -> c.sentCount("transfer") == 2);
      assertThat(leads).isNotDone();
    }
  }
}
