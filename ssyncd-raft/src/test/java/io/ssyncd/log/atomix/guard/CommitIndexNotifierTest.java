package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.codec.WireFormat;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that followers learn a new commit index and apply the entries without waiting for another
 * entry or heartbeat.
 */
class CommitIndexNotifierTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  private static AppendResponse appendSuccess(long last) {
    return AppendResponse.builder()
        .withStatus(RaftResponse.Status.OK)
        .withTerm(1)
        .withSucceeded(true)
        .withLastLogIndex(last)
        .build();
  }

  private static void becomeLeader(StandaloneRaftServer server) throws Exception {
    server.stubResponse(
        "configure", ConfigureResponse.builder().withStatus(RaftResponse.Status.OK).build());
    server.stubResponse("append", appendSuccess(1));
    new RaftThreadExecutor(server.context)
        .runAndWait(
            () -> {
              server.context.setTerm(1);
              server.context.transition(RaftServer.Role.LEADER);
            },
            LogCluster.TIMEOUT);
  }

  @Test
  void busyLeaderNotifiesAProposingFollowerAtOnce() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      becomeLeader(server);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getCommitIndex() == 1);
      MemberId proposer = MemberId.from("A");
      List<MemberId> notified = new ArrayList<>();
      CommitIndexNotifier notifier =
          new CommitIndexNotifier(
              server.context,
              (member, request) -> {
                notified.add(member);
                return CompletableFuture.completedFuture(appendSuccess(1));
              });
      List<MemberId> notifiedAtOnce = new CopyOnWriteArrayList<>();

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                notifier.onCommit();
                notifier.onFollowerProposal(proposer, new CompletableFuture<>());
                notifier.onCommit();
                notified.clear();
                notifier.recordSentCommitIndex(proposer, 0);
                notifier.onCommit();
                notifiedAtOnce.addAll(notified);
              },
              LogCluster.TIMEOUT);

      assertThat(notifiedAtOnce).containsExactly(proposer);
    }
  }

  @Test
  void deposedLeaderDoesNotAnnounceItsSuccessorsCommit() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      becomeLeader(server);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getCommitIndex() == 1);
      List<Long> announcedTerms = new CopyOnWriteArrayList<>();
      CommitIndexNotifier notifier =
          new CommitIndexNotifier(
              server.context,
              (member, request) -> {
                announcedTerms.add(request.term());
                return CompletableFuture.completedFuture(appendSuccess(1));
              });

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                // These are the steps of Atomix's LeaderRole.onAppend, in its order.
                server.context.setTerm(2);
                server.context.setLeader(MemberId.from("A"));
                notifier.onCommit();
                server.context.transition(RaftServer.Role.FOLLOWER);
              },
              LogCluster.TIMEOUT);

      assertThat(announcedTerms).isEmpty();
    }
  }

  @Test
  void busyLeaderNotifiesAllFollowersAtOnceIfAskedTo() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      becomeLeader(server);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getCommitIndex() == 1);
      List<MemberId> followers = List.of(MemberId.from("A"), MemberId.from("B"));
      List<MemberId> notified = new ArrayList<>();
      CommitIndexNotifier notifier =
          new CommitIndexNotifier(
              server.context,
              (member, request) -> {
                notified.add(member);
                return CompletableFuture.completedFuture(appendSuccess(1));
              });
      notifier.setAnnounceEveryCommit(true);
      List<MemberId> notifiedAtOnce = new CopyOnWriteArrayList<>();

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                notifier.onCommit();
                notifier.onCommit();
                notified.clear();
                followers.forEach(follower -> notifier.recordSentCommitIndex(follower, 0));
                notifier.onCommit();
                notifiedAtOnce.addAll(notified);
              },
              LogCluster.TIMEOUT);

      assertThat(notifiedAtOnce).containsExactlyInAnyOrderElementsOf(followers);
    }
  }

  @Test
  void pausesTheInferenceAfterAnElection() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      becomeLeader(server);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getCommitIndex() == 1);
      CommitIndexNotifier notifier =
          new CommitIndexNotifier(
              server.context,
              (member, request) -> CompletableFuture.completedFuture(appendSuccess(1)));
      notifier.setAnnounceEveryCommit(true);
      long pauseNanos = CommitIndexNotifier.INFERENCE_PAUSE.toNanos();

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                long beforeFirstCommit = System.nanoTime();
                notifier.onCommit();
                assertThat(notifier.prefersInference(beforeFirstCommit + pauseNanos - 1)).isFalse();
                long afterPause = System.nanoTime() + pauseNanos;
                assertThat(notifier.prefersInference(afterPause)).isTrue();
              },
              LogCluster.TIMEOUT);
    }
  }

  @Test
  void notifiesOnlyTheFollowerThatHasNotInferredTheCommit() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      becomeLeader(server);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getCommitIndex() == 1);
      MemberId declining = MemberId.from("A");
      List<MemberId> notified = new CopyOnWriteArrayList<>();
      CommitIndexNotifier notifier =
          new CommitIndexNotifier(
              server.context,
              (member, request) -> {
                notified.add(member);
                return CompletableFuture.completedFuture(appendSuccess(1));
              });

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                notifier.recordSentCommitIndex(declining, 1);
                notifier.recordSentCommitIndex(MemberId.from("B"), 1);
                notifier.onCommit();
                assertThat(notified).isEmpty();
                notifier.onInferenceDeclined(declining, 0);
              },
              LogCluster.TIMEOUT);

      assertThat(notified).containsExactly(declining);
    }
  }

  @Test
  void sendsCommitIndexToFollowersWithoutWaitingForHeartbeat() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      server.context.setHeartbeatInterval(NEVER);
      Serializer wire = WireFormat.serializer();
      CommitIndexNotifier notifier =
          new CommitIndexNotifier(
              server.context,
              (member, request) ->
                  server.context.getProtocol().append(member, wire.decode(wire.encode(request))));
      server.context.setCommitListener(notifier::onCommit);
      becomeLeader(server);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> server.commitIndexSentTo("A") == 1 && server.commitIndexSentTo("B") == 1);
    }
  }

  @Test
  void followerAppliesCommittedEntriesAndKeepsUncommittedOnes() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      server.append("A", 1, 0, 0, server.proposals(1, 4));
      assertThat(server.append("A", 1, 3, 1, List.of(), 3).succeeded()).isTrue();
      assertThat(server.context.getCommitIndex()).isEqualTo(3);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getLastApplied() == 3);
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(4);
    }
  }

  @Test
  void followerIgnoresCommitIndexIfItsLogDiffersFromLeaders() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      server.append("A", 1, 0, 0, server.proposals(1, 4));
      assertThat(server.append("A", 2, 5, 2, List.of(), 5).succeeded()).isFalse();
      assertThat(server.append("A", 2, 4, 2, List.of(), 4).succeeded()).isFalse();
      assertThat(server.context.getCommitIndex()).isZero();
      assertThat(server.context.getLogWriter().getLastIndex()).isEqualTo(4);
    }
  }
}
