package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests with a manual clock a leader whose regular heartbeats to A and B are overdue. */
class ExtraHeartbeatsTest {
  private static final Duration HEARTBEAT = Duration.ofMillis(100);

  private final AtomicLong clock = new AtomicLong();
  private final FlushMonitor flushes = new FlushMonitor(clock::get);
  private final LastContactTracker lastContact = new LastContactTracker(clock::get);
  private final Queue<Runnable> timers = new ConcurrentLinkedQueue<>();
  private final List<AppendRequest> sent = new ArrayList<>();

  @TempDir Path directory;
  private StandaloneRaftServer server;
  private ExtraHeartbeats heartbeats;
  private CompletableFuture<AppendResponse> response = responseInTerm(1);

  @BeforeEach
  void becomeLeader() throws Exception {
    server = new StandaloneRaftServer(directory, Duration.ofMinutes(10));
    server.context.setHeartbeatInterval(HEARTBEAT);
    heartbeats =
        new ExtraHeartbeats(
            server.context,
            new LeaderHeartbeats(server.context, new AtomixLeaderInternals(server.context)),
            lastContact,
            flushes,
            (member, request) -> {
              sent.add(request);
              return response;
            },
            (delay, task) -> timers.add(task),
            clock::get);
    onRaftThread(
        () -> {
          server.context.setTerm(1);
          server.context.transition(RaftServer.Role.LEADER);
          heartbeats.update();
        });
  }

  @AfterEach
  void close() {
    server.close();
  }

  @Test
  void heartbeatsCarryNoEntriesAndTheirResponsesCountAsContact() throws Exception {
    assertThat(roundsSent(10, /* raftThreadRuns= */ true)).isEqualTo(10);

    assertThat(sent).allMatch(ExtraHeartbeats::acknowledgesNothing);
    assertThat(lastContact.timeSinceContact("A")).isZero();
  }

  @Test
  void responseFromANewerTermIsNoContact() throws Exception {
    response = responseInTerm(2);

    assertThat(roundsSent(10, /* raftThreadRuns= */ true)).isEqualTo(1);
    assertThat(lastContact.timeSinceContact("A")).isNull();
  }

  @Test
  void silentFollowersGetMoreHeartbeatsOnlyWhileASlowDiskExplainsIt() throws Exception {
    response = new CompletableFuture<>();
    assertThat(roundsSent(2, /* raftThreadRuns= */ true)).isEqualTo(1);

    flushes.recordPeerFlush("A", Duration.ofMillis(100));

    assertThat(roundsSent(10, /* raftThreadRuns= */ true)).isEqualTo(4);
  }

  @Test
  void stalledRaftThreadEndsTheHeartbeatsIfTheDiskIsHealthy() throws Exception {
    assertThat(roundsSent(10, /* raftThreadRuns= */ false)).isEqualTo(2);
  }

  @Test
  void heartbeatsContinueDuringAFlushUntilItHangs() throws Exception {
    flushes.measure(1, () -> assertThat(roundsSent(30, /* raftThreadRuns= */ false)).isEqualTo(20));
  }

  @Test
  void formerLeaderSendsNothing() throws Exception {
    onRaftThread(() -> server.context.transition(RaftServer.Role.FOLLOWER));

    assertThat(roundsSent(3, /* raftThreadRuns= */ true)).isZero();
  }

  /** Lets heartbeat intervals pass, and returns in how many both followers were sent a request. */
  private int roundsSent(int intervals, boolean raftThreadRuns) throws TimeoutException {
    sent.clear();
    for (int i = 0; i < intervals; i++) {
      clock.addAndGet(HEARTBEAT.toNanos());
      if (raftThreadRuns) {
        onRaftThread(heartbeats::update);
      }
      for (int due = timers.size(); due > 0; due--) {
        timers.remove().run();
      }
    }
    return sent.size() / 2;
  }

  private void onRaftThread(Runnable task) throws TimeoutException {
    new RaftThreadExecutor(server.context).runAndWait(task, LogCluster.TIMEOUT);
  }

  private static CompletableFuture<AppendResponse> responseInTerm(long term) {
    return CompletableFuture.completedFuture(
        AppendResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(term)
            .withSucceeded(term == 1)
            .withLastLogIndex(0)
            .build());
  }
}
