package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.ServerThread;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the workaround for an Atomix defect: replicated entries stay uncommitted if the followers'
 * first responses time out.
 */
class CommitCheckTest {
  private static final Duration NEVER = Duration.ofMinutes(10);
  private static final Duration SOON = Duration.ofSeconds(10);

  @TempDir Path directory;

  private static AppendResponse holding(long term, long last) {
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
  private static void lead(StandaloneRaftServer c, long term) throws Exception {
    c.stubResponse(
        "vote",
        VoteResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(term)
            .withVoted(true)
            .build());
    c.stubResponse(
        "configure", ConfigureResponse.builder().withStatus(RaftResponse.Status.OK).build());
    c.stubResponse("append", new TimeoutException("the answer is late"));
    new ServerThread(c.context)
        .runAndWait(() -> c.context.transition(RaftServer.Role.CANDIDATE), SOON);
    awaitAppends(c, 2);
    assertThat(c.context.getTerm()).isEqualTo(term);
  }

  private static void check(StandaloneRaftServer c) throws Exception {
    CommitCheck check =
        new CommitCheck(c.context, new LastContactTracker(), new LeaderAppenderAccess(c.context));
    new ServerThread(c.context).runAndWait(check::tick, SOON);
  }

  /**
   * Makes both followers report that they have all entries, and asserts that only {@link
   * CommitCheck} advances the commit index.
   */
  private static void awaitCommitted(StandaloneRaftServer c, long term, long last)
      throws Exception {
    c.stubResponse("append", holding(term, last));
    awaitAppends(c, 6);
    // If this assertion fails, Atomix commits these entries on its own and CommitCheck is no longer
    // needed.
    assertThat(c.context.getCommitIndex()).isZero();
    check(c);
    assertThat(c.context.getCommitIndex()).isEqualTo(last);
    await().atMost(LogCluster.TIMEOUT).until(() -> c.context.getLastApplied() == last);
  }

  @Test
  void commitsFirstEntryOfTermDespiteLateResponses() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      lead(c, 1);
      awaitCommitted(c, 1, 1);
    }
  }

  @Test
  void commitsEarlierTermEntriesAfterRestartDespiteLateResponses() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(c.append("A", 1, 0, 0, c.proposals(1, 5)).succeeded()).isTrue();
    }
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      lead(c, 2);
      awaitCommitted(c, 2, 6);
      assertThat(c.machine.size()).isEqualTo(4);
    }
  }

  @Test
  void doesNotCommitEntryWithoutQuorum() throws Exception {
    try (StandaloneRaftServer c = new StandaloneRaftServer(directory, NEVER)) {
      lead(c, 1);
      check(c);
      assertThat(c.context.getCommitIndex()).isZero();
    }
  }
}
