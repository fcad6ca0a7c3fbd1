package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.guard.StaleResponseFilter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Regression tests for bugs that stalled followers on a healthy network, one test per cause. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
class FollowerStallTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  /** Ten entries of this size fill a log segment except for about 48 kB. */
  private static final int LARGE_BYTES = 100_000;

  @TempDir Path directory;

  private static List<RaftLogEntry> entries(long term, int count, int bytes) {
    List<RaftLogEntry> entries = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      PrimitiveOperation operation =
          new PrimitiveOperation(OperationId.command("none"), new byte[bytes]);
      entries.add(new CommandEntry(term, 1_700_000_000_000L, 1, i, operation));
    }
    return entries;
  }

  private static long sequenceNumberAt(StandaloneRaftServer server, long index) throws Exception {
    AtomicReference<RaftLogEntry> entry = new AtomicReference<>();
    runOnRaftThread(
        server,
        () -> {
          server.context.getLogReader().reset(index);
          entry.set(server.context.getLogReader().next().entry());
        });
    return ((CommandEntry) entry.get()).sequenceNumber();
  }

  private static void assertAppendedUpTo(AppendResponse response, long lastIndex) {
    assertThat(response.succeeded()).isTrue();
    assertThat(response.lastLogIndex()).isEqualTo(lastIndex);
  }

  private static void awaitApplied(StandaloneRaftServer server, long index) {
    await()
        .atMost(LogCluster.TIMEOUT)
        .until(server.context::getLastApplied, applied -> applied >= index);
  }

  private static void runOnRaftThread(StandaloneRaftServer server, Runnable task) throws Exception {
    new RaftThreadExecutor(server.context).runAndWait(task, Duration.ofSeconds(10));
  }

  /**
   * A new leader truncates the first entry of a segment, and the next entry would fit into the
   * previous segment.
   */
  @Test
  void followerKeepsAppendingAfterTruncationAtSegmentBoundary() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertAppendedUpTo(server.append("A", 1, 0, 0, entries(1, 11, LARGE_BYTES)), 11);
      assertThat(directory.resolve("ssyncd-2.log")).exists();
      assertAppendedUpTo(server.append("B", 2, 10, 1, entries(2, 30, 3_000)), 40);
      for (int previous = 11; previous <= 40; previous++) {
        assertAppendedUpTo(server.append("B", 2, previous, 2, List.of()), previous);
      }
      assertAppendedUpTo(server.append("B", 2, 40, 2, List.of(), 40), 40);
      awaitApplied(server, 40);
    }
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(40);
    }
  }

  /**
   * Regression test: the reader that applies entries stayed in a closed log segment and applied
   * nothing more.
   */
  @Test
  void keepsApplyingAfterLeaderCompactsItsLog() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertAppendedUpTo(server.append("A", 1, 0, 0, entries(1, 5, 10), 5), 5);
      awaitApplied(server, 5);
      // A previous term of 0 means that the leader has compacted its log up to index 5.
      assertAppendedUpTo(server.append("A", 1, 5, 0, entries(1, 5, 10), 10), 10);
      awaitApplied(server, 10);
    }
  }

  /**
   * Regression test: after a log reset, the follower threw an exception each time the leader
   * retried the same append request.
   */
  @Test
  void followerAcceptsAppendsAfterItsWholeLogWasDiscarded() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertAppendedUpTo(server.append("A", 1, 0, 0, entries(1, 10, 10)), 10);
      assertAppendedUpTo(server.append("A", 1, 7, 1, List.of()), 7);
      // The reader is at index 8 and nothing is committed, so this append discards the follower's
      // entire log.
      assertAppendedUpTo(server.append("B", 2, 7, 0, entries(2, 3, 10)), 10);
      assertAppendedUpTo(server.append("B", 2, 8, 2, List.of()), 8);
    }
  }

  /**
   * The leader has compacted its log, and the follower has neither the compacted entries nor a
   * snapshot of them.
   */
  @Test
  void rejectsAppendThatWouldLeaveGapInLog() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, NEVER)) {
      assertAppendedUpTo(server.append("A", 1, 0, 0, entries(1, 5, 10), 5), 5);
      awaitApplied(server, 5);
      AppendResponse response = server.append("A", 1, 20, 0, entries(1, 3, 10), 23);
      assertThat(response.succeeded()).isFalse();
      assertThat(response.lastLogIndex()).isZero();
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(5);
      assertThat(server.context.getCommitIndex()).isEqualTo(5);
    }
  }

  /**
   * Regression test: an entry below the follower's first log index was stored at the first index,
   * in place of the correct entry.
   */
  @Test
  void followerIgnoresAppendedEntriesThatPrecedeStartOfItsLog() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, NEVER)) {
      assertAppendedUpTo(server.append("A", 1, 0, 0, entries(1, 5, 10), 5), 5);
      server.install("A", 1, 20, new byte[0]);
      // Leave the log empty, as a power loss during a log reset would.
      runOnRaftThread(server, () -> server.context.getLogWriter().reset(21));
      assertThat(server.append("B", 2, 22, 2, List.of()).succeeded()).isFalse();
      // The new leader's log starts earlier than the follower's log.
      assertAppendedUpTo(server.append("B", 2, 10, 0, entries(2, 4, 10)), 14);
      assertAppendedUpTo(server.append("B", 2, 10, 0, entries(2, 15, 10), 25), 25);
      assertThat(server.context.getLogReader().getFirstIndex()).isEqualTo(21);
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(25);
      // The batch starts at index 11 with sequence number 0, so index 21 has sequence number 10.
      assertThat(sequenceNumberAt(server, 21)).isEqualTo(10);
      awaitApplied(server, 25);
    }
  }

  @Test
  void leaderIgnoresLateResponseAfterResettingFollowerProgress() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      StaleResponseFilter staleFilter = new StaleResponseFilter(server.context);
      MemberId b = MemberId.from("B");
      RaftMemberContext member = server.context.getCluster().getMemberState(b);
      CompletableFuture<String> response = new CompletableFuture<>();
      AtomicReference<CompletableFuture<String>> before = new AtomicReference<>();
      AtomicReference<CompletableFuture<String>> after = new AtomicReference<>();
      runOnRaftThread(server, () -> before.set(staleFilter.dropIfStale(b, response)));
      runOnRaftThread(server, () -> member.resetState(server.context.getLog()));
      runOnRaftThread(server, () -> after.set(staleFilter.dropIfStale(b, response)));
      response.complete("late for one, in time for the other");
      after.get().get(10, TimeUnit.SECONDS);
      runOnRaftThread(server, () -> assertThat(before.get()).isNotDone());
    }
  }

  private static boolean tryBecomeLeader(Node node) throws Exception {
    return node.log()
        .transfer(node.name())
        .handle((done, error) -> error == null)
        .get(10, TimeUnit.SECONDS);
  }

  /**
   * Regression test: a leader was deposed with unanswered append requests to a follower, and was
   * re-elected before they timed out. The leader never sent anything to that follower again.
   */
  @Test
  void isolatedFollowerCatchesUpAfterLeaderIsReelected() throws Exception {
    FaultyNetwork network = new FaultyNetwork();
    try (LogCluster cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      Node leader = cluster.leader();
      Node successor = cluster.followers().get(0);
      Node away = cluster.followers().get(1);
      network.isolate(away.name(), cluster.names());
      for (int i = 0; i < 3; i++) {
        leader.propose("it does not hear of " + i);
      }
      successor.log().transfer(successor.name()).get(10, TimeUnit.SECONDS);
      await()
          .atMost(LogCluster.TIMEOUT)
          .pollInterval(Duration.ofMillis(5))
          .until(() -> successor.name().equals(leader.log().status().leader()));
      // Retry, because a leadership transfer is rejected until the previous election has finished.
      await().atMost(LogCluster.TIMEOUT).until(() -> tryBecomeLeader(leader));
      leader.propose("of this neither");
      network.heal();
      cluster.awaitConvergence();
      assertThat(away.machine().size()).isEqualTo(4);
    }
  }
}
