package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.RaftResponse.Status;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.RaftRequestTimeout;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.guard.SuccessorCatchUpWaiter.Result;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("raft")
@Tag("short")
class SuccessorCatchUpWaiterTest {
  private static final MemberId A = MemberId.from("A");

  @TempDir Path directory;

  private StandaloneRaftServer server;

  /** Starts a leader whose only entry is committed. The followers never respond. */
  @BeforeEach
  void startLeader() throws Exception {
    server = StandaloneRaftServer.openGuarded(directory, Duration.ofMinutes(10));
    runOnRaftThread(
        () -> {
          server.context.setTerm(1);
          server.context.transition(RaftServer.Role.LEADER);
          server.context.setCommitIndex(1);
          server.context.getServiceManager().applyAll(1);
        });
    await().until(() -> server.context.getState() == RaftContext.State.READY);
  }

  @AfterEach
  void closeServer() {
    server.close();
  }

  private void runOnRaftThread(Runnable task) throws Exception {
    new RaftThreadExecutor(server.context).runAndWait(task, Duration.ofSeconds(10));
  }

  /** Sets the progress of replication, and returns when a waiting transfer has polled it. */
  private void replicate(long successorIndex, long commitIndex) throws Exception {
    CompletableFuture<Void> polled = new CompletableFuture<>();
    runOnRaftThread(
        () -> {
          server.context.getCluster().getMemberState(A).setMatchIndex(successorIndex);
          server.context.setCommitIndex(commitIndex);
          // The Raft thread runs timers in the order in which they are due.
          var unused =
              server
                  .context
                  .getThreadContext()
                  .schedule(Duration.ofMillis(20), () -> polled.complete(null));
        });
    polled.get(10, TimeUnit.SECONDS);
  }

  private void appendKeepAliveAt(long index) throws Exception {
    var unused = server.keepAlive();
    runOnRaftThread(
        () -> assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(index));
  }

  private void assertSteppedDown(CompletableFuture<RaftResponse> transfer) throws Exception {
    assertThat(transfer.get(10, TimeUnit.SECONDS).status()).isEqualTo(Status.OK);
    assertThat(server.context.getRole()).isEqualTo(RaftServer.Role.FOLLOWER);
  }

  private void assertRefused(CompletableFuture<RaftResponse> transfer) throws Exception {
    assertThat(transfer.get(10, TimeUnit.SECONDS).status()).isEqualTo(Status.ERROR);
    assertThat(server.context.getRole()).isEqualTo(RaftServer.Role.LEADER);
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
    runOnRaftThread(() -> server.context.transition(RaftServer.Role.FOLLOWER));
    assertThat(server.requestTransfer("A").get(10, TimeUnit.SECONDS).status())
        .isEqualTo(Status.ERROR);
  }

  @Test
  void rejectsHandoverToUnknownMember() throws Exception {
    assertRefused(server.requestTransfer("D"));
  }

  @Test
  void allowsHandoverOnceSuccessorHasCaughtUp() throws Exception {
    CompletableFuture<RaftResponse> transfer = server.requestTransfer("A");
    replicate(0, 1);
    assertThat(transfer).isNotDone();
    replicate(1, 1);
    assertSteppedDown(transfer);
  }

  /** Regression test: the successor lacked the late entry, so a third member won the election. */
  @Test
  void waitsForEntryAppendedAfterTransferRequest() throws Exception {
    CompletableFuture<RaftResponse> transfer = server.requestTransfer("A");
    appendKeepAliveAt(2);
    replicate(1, 2);
    assertThat(transfer).isNotDone();
    replicate(2, 2);
    assertSteppedDown(transfer);
  }

  @Test
  void rejectsClientRequestsWhileLastEntriesAreCommitted() throws Exception {
    appendKeepAliveAt(2);
    CompletableFuture<RaftResponse> transfer = server.requestTransfer("A");
    replicate(2, 1);
    assertThat(transfer).isNotDone();
    assertThat(server.keepAlive())
        .isCompletedWithValueMatching(
            response -> response.error().type() == RaftError.Type.ILLEGAL_MEMBER_STATE);
    replicate(2, 2);
    assertSteppedDown(transfer);
  }

  @Test
  void rejectsHandoverIfSuccessorDoesNotCatchUpInTime() throws Exception {
    server.context.setElectionTimeout(Duration.ofMillis(20));
    assertRefused(server.requestTransfer("A"));
  }

  @ParameterizedTest
  @CsvSource({"49, true", "50, false"})
  void rejectsClientRequestsOnlyIfTheSuccessorCanFinishInTime(int elapsedPercent, boolean rejects)
      throws Exception {
    AtomicLong nanos = new AtomicLong();
    SuccessorCatchUpWaiter waiter = new SuccessorCatchUpWaiter(server.context, nanos::get);
    long timeoutNanos =
        SuccessorCatchUpWaiter.catchUpTimeout(server.context.getElectionTimeout()).toNanos();
    CompletableFuture<Result> transfer = waiter.stepDownAfterCatchUp(A, Duration.ZERO);
    appendKeepAliveAt(2);

    // The successor needs this much of the timeout for the entry that preceded its request.
    nanos.set(timeoutNanos * elapsedPercent / 100);
    replicate(1, 2);
    assertThat(transfer).isNotDone();
    assertThat(waiter.rejectsClientRequests()).isEqualTo(rejects);

    nanos.set(timeoutNanos);
    assertThat(transfer.get(10, TimeUnit.SECONDS)).isEqualTo(Result.TIMED_OUT);
    assertThat(waiter.rejectsClientRequests()).isFalse();
  }

  @Test
  void acceptsClientRequestsAgainAfterTimeout() throws Exception {
    appendKeepAliveAt(2);
    replicate(2, 1);
    server.context.setElectionTimeout(Duration.ofMillis(20));
    assertRefused(server.requestTransfer("A"));
    appendKeepAliveAt(3);
  }
}
