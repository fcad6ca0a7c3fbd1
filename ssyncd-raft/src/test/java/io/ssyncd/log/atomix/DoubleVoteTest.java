package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.atomix.protocols.raft.RaftServer;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.disk.VoteLedger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a member votes at most once per term (Raft paper, section 5.2). Plain Atomix forgets
 * its vote when it learns of a leader, and can vote again in the same term.
 */
@Tag("raft")
@Tag("short")
class DoubleVoteTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  @Test
  void doesNotVoteTwiceInTermAfterLosingLeader() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.grantsVote("A", 5)).isTrue();
      server.heartbeat("A", 5);
      // Clear the known leader, as the follower's election timer does when heartbeats stop.
      new RaftThreadExecutor(server.context)
          .runAndWait(() -> server.context.setLeader(null), Duration.ofSeconds(10));
      assertThat(server.grantsVote("B", 5)).isFalse();
      assertThat(server.context.getTerm()).isEqualTo(5);
    }
  }

  @Test
  void doesNotVoteTwiceInTermAfterRestart() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.grantsVote("A", 7)).isTrue();
      server.heartbeat("A", 7);
    }
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.context.getTerm()).isEqualTo(7);
      assertThat(server.grantsVote("B", 7)).isFalse();
      assertThat(server.grantsVote("B", 8)).isTrue();
      assertThat(server.grantsVote("A", 8)).isFalse();
    }
  }

  /** A vote must survive the loss of the file in which Atomix stores its term and vote. */
  @Test
  void doesNotVoteTwiceInTermAfterAtomixMetaFileIsDeleted() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.grantsVote("A", 7)).isTrue();
    }
    Files.delete(directory.resolve("ssyncd.meta"));
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.grantsVote("B", 6)).isFalse();
      assertThat(server.grantsVote("B", 7)).isFalse();
    }
  }

  @Test
  void persistsVoteForItselfBeforeRequestingVotes() throws Exception {
    long term;
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      new RaftThreadExecutor(server.context)
          .runAndWait(
              () -> server.context.transition(RaftServer.Role.CANDIDATE), Duration.ofSeconds(10));
      assertThat(server.sentCount("vote")).isEqualTo(2);
      term = server.context.getTerm();
      assertThat(server.ledgers.votes().votedFor(term)).isEqualTo("C");
    }
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.grantsVote("A", term)).isFalse();
      assertThat(server.grantsVote("A", term + 1)).isTrue();
    }
  }

  @Test
  void preVoteDoesNotCountAsVote() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      assertThat(server.grantsPreVote("A", 5)).isTrue();
      assertThat(server.ledgers.votes().term()).isZero();
      assertThat(server.grantsPreVote("B", 5)).isTrue();
      assertThat(server.grantsVote("B", 5)).isTrue();
    }
  }

  /** A vote must be on disk before it is granted (Raft paper, Figure 2). */
  @Test
  void doesNotGrantVoteThatCannotBePersisted() throws Exception {
    try (StandaloneRaftServer server = new StandaloneRaftServer(directory, NEVER)) {
      server.ledgers.votes().close();
      assertThatThrownBy(() -> server.grantsVote("A", 5)).isInstanceOf(TimeoutException.class);
    }
    try (VoteLedger votes = VoteLedger.open(directory)) {
      assertThat(votes.term()).isZero();
    }
  }
}
