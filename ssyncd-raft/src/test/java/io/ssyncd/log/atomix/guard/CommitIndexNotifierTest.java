package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.ServerThread;
import io.ssyncd.log.atomix.codec.WireFormat;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that followers learn a new commit index and apply the entries without waiting for another
 * entry or heartbeat.
 */
class CommitIndexNotifierTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  private static AppendResponse holding(long last) {
    return AppendResponse.builder()
        .withStatus(RaftResponse.Status.OK)
        .withTerm(1)
        .withSucceeded(true)
        .withLastLogIndex(last)
        .build();
  }

  @Test
  void sendsCommitIndexToFollowersWithoutWaitingForHeartbeat() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      c.context.setHeartbeatInterval(NEVER);
      Serializer wire = WireFormat.serializer();
      CommitIndexNotifier news =
          new CommitIndexNotifier(
              c.context,
              (member, request) ->
                  c.context.getProtocol().append(member, wire.decode(wire.encode(request))));
      c.context.setCommitListener(news::onCommit);
      c.stubResponse(
          "configure", ConfigureResponse.builder().withStatus(RaftResponse.Status.OK).build());
      c.stubResponse("append", holding(1));
      new ServerThread(c.context)
          .runAndWait(
              () -> {
                c.context.setTerm(1);
                c.context.transition(RaftServer.Role.LEADER);
              },
              LogCluster.TIMEOUT);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> c.commitIndexSentTo("A") == 1 && c.commitIndexSentTo("B") == 1);
    }
  }

  @Test
  void followerAppliesUpToCommitIndexAndKeepsLaterEntries() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      c.append("A", 1, 0, 0, c.proposals(1, 4));
      assertThat(c.append("A", 1, 3, 1, List.of(), 3).succeeded()).isTrue();
      assertThat(c.context.getCommitIndex()).isEqualTo(3);
      await().atMost(LogCluster.TIMEOUT).until(() -> c.context.getLastApplied() == 3);
      assertThat(c.context.getLogWriter().getLastIndex()).isEqualTo(4);
    }
  }

  @Test
  void followerIgnoresCommitIndexOnLogMismatch() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      c.append("A", 1, 0, 0, c.proposals(1, 4));
      assertThat(c.append("A", 2, 5, 2, List.of(), 5).succeeded()).isFalse();
      assertThat(c.append("A", 2, 4, 2, List.of(), 4).succeeded()).isFalse();
      assertThat(c.context.getCommitIndex()).isZero();
      assertThat(c.context.getLogWriter().getLastIndex()).isEqualTo(4);
    }
  }
}
