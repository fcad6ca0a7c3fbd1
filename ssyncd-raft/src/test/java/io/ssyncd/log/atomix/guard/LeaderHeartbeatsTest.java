package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaderHeartbeatsTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  @Test
  void sendsOneHeartbeatToEachFollowerThatWasSentNothingRecently() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      server.context.setHeartbeatInterval(NEVER);
      server.stubResponse(
          "configure", ConfigureResponse.builder().withStatus(RaftResponse.Status.OK).build());
      server.stubResponse(
          "append",
          AppendResponse.builder()
              .withStatus(RaftResponse.Status.OK)
              .withTerm(1)
              .withSucceeded(true)
              .withLastLogIndex(1)
              .build());
      LeaderHeartbeats heartbeats =
          new LeaderHeartbeats(server.context, new AtomixLeaderInternals(server.context));
      RaftThreadExecutor thread = new RaftThreadExecutor(server.context);
      thread.runAndWait(
          () -> {
            server.context.setTerm(1);
            server.context.transition(RaftServer.Role.LEADER);
            heartbeats.onRoleChanged(() -> {});
          },
          LogCluster.TIMEOUT);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  server.context.getCluster().getRemoteMemberStates().stream()
                      .allMatch(member -> member.getMatchIndex() == 1));
      int before = awaitStableAppendCount(server);

      thread.runAndWait(heartbeats::sendHeartbeats, LogCluster.TIMEOUT);
      assertThat(awaitStableAppendCount(server)).isEqualTo(before + 2);

      thread.runAndWait(
          () -> {
            heartbeats.recordAppendSent(MemberId.from("A"));
            heartbeats.sendHeartbeats();
          },
          LogCluster.TIMEOUT);
      assertThat(awaitStableAppendCount(server)).isEqualTo(before + 3);

      CompletableFuture<Boolean> accepted = new CompletableFuture<>();
      List<MemberId> direct = new CopyOnWriteArrayList<>();
      thread.runAndWait(
          () -> {
            heartbeats.setDirectSender(
                (member, request) -> {
                  direct.add(member);
                  return accepted;
                });
            heartbeats.sendHeartbeats();
          },
          LogCluster.TIMEOUT);
      assertThat(direct).containsExactly(MemberId.from("B"));
      assertThat(awaitStableAppendCount(server))
          .as("the heartbeat bypasses Atomix")
          .isEqualTo(before + 3);

      accepted.complete(false);
      await().atMost(LogCluster.TIMEOUT).until(() -> server.sentCount("append") > before + 3);
      assertThat(awaitStableAppendCount(server))
          .as("Atomix repeats a rejected heartbeat")
          .isEqualTo(before + 4);
    }
  }

  private static int awaitStableAppendCount(StandaloneRaftServer server) {
    AtomicInteger last = new AtomicInteger();
    return await()
        .atMost(LogCluster.TIMEOUT)
        .during(Duration.ofMillis(200))
        .until(() -> server.sentCount("append"), count -> last.getAndSet(count) == count);
  }
}
