package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the workaround for an Atomix defect: replicated entries stay uncommitted if the followers'
 * first responses time out.
 */
class CommitIndexAdvancerTest {
  private static final Duration NEVER = Duration.ofMinutes(10);
  private static final Duration SOON = Duration.ofSeconds(10);

  @TempDir Path directory;

  private static AppendResponse appendSuccess(long term, long last) {
    return AppendResponse.builder()
        .withStatus(RaftResponse.Status.OK)
        .withTerm(term)
        .withSucceeded(true)
        .withLastLogIndex(last)
        .build();
  }

  /**
   * Waits until the server has sent the given number of additional append requests. Each request
   * follows the response to the previous one.
   */
  private static void awaitAppends(StandaloneRaftServer server, int more) {
    int before = server.sentCount("append");
    await().atMost(LogCluster.TIMEOUT).until(() -> server.sentCount("append") >= before + more);
  }

  /** Makes the server win an election, and lets its first append requests time out. */
  private static void electWithAppendTimeouts(StandaloneRaftServer server, long term)
      throws Exception {
    server.stubResponse(
        "vote",
        VoteResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(term)
            .withVoted(true)
            .build());
    server.stubResponse(
        "configure", ConfigureResponse.builder().withStatus(RaftResponse.Status.OK).build());
    server.stubResponse("append", new TimeoutException("the answer is late"));
    new RaftThreadExecutor(server.context)
        .runAndWait(() -> server.context.transition(RaftServer.Role.CANDIDATE), SOON);
    awaitAppends(server, 2);
    assertThat(server.context.getTerm()).isEqualTo(term);
  }

  private static void runCommitCheck(StandaloneRaftServer server) throws Exception {
    CommitIndexAdvancer check =
        new CommitIndexAdvancer(
            server.context, new LastContactTracker(), new AtomixLeaderInternals(server.context));
    new RaftThreadExecutor(server.context).runAndWait(check::advanceCommitIndex, SOON);
  }

  /**
   * Makes both followers report that they have all entries, and asserts that only {@link
   * CommitIndexAdvancer} advances the commit index.
   */
  private static void awaitCommitted(StandaloneRaftServer server, long term, long last)
      throws Exception {
    server.stubResponse("append", appendSuccess(term, last));
    awaitAppends(server, 6);
    // If this assertion fails, Atomix commits these entries on its own and CommitIndexAdvancer is
    // no longer needed.
    assertThat(server.context.getCommitIndex()).isZero();
    runCommitCheck(server);
    await().atMost(LogCluster.TIMEOUT).until(() -> server.context.getLastApplied() == last);
    assertThat(server.context.getCommitIndex()).isEqualTo(last);
  }

  @Test
  void commitsFirstEntryOfTermEvenIfAppendRequestsTimeOut() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      electWithAppendTimeouts(server, 1);
      awaitCommitted(server, 1, 1);
    }
  }

  @Test
  void commitsEntriesFromEarlierTermDespiteAppendTimeouts() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.append("A", 1, 0, 0, server.proposals(1, 5)).succeeded()).isTrue();
    }
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      electWithAppendTimeouts(server, 2);
      awaitCommitted(server, 2, 6);
      assertThat(server.machine.size()).isEqualTo(4);
    }
  }

  @Test
  void deposedLeaderReportsNoProgressForItsSuccessor() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      electWithAppendTimeouts(server, 1);
      awaitCommitted(server, 1, 1);
      LastContactTracker contacts = new LastContactTracker();
      CommitIndexAdvancer advancer =
          new CommitIndexAdvancer(
              server.context, contacts, new AtomixLeaderInternals(server.context));

      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> {
                // Atomix's LeaderRole.onAppend changes the term and the leader before the role.
                server.context.setTerm(2);
                server.context.setLeader(MemberId.from("A"));
                advancer.recordCommitProgress();
                server.context.transition(RaftServer.Role.FOLLOWER);
              },
              SOON);

      assertThat(contacts.hadCommitProgressWithin(2, NEVER)).isFalse();
    }
  }

  @Test
  void doesNotCommitEntryWithoutQuorum() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      electWithAppendTimeouts(server, 1);
      runCommitCheck(server);
      assertThat(server.context.getCommitIndex()).isZero();
    }
  }
}
