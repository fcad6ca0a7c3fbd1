package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.RaftServer.Role;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.atomix.StandaloneRaftServer;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each candidate's log ends at index 1000, in the term of its request. */
class OutdatedVoterTest {
  private static final Duration NEVER = Duration.ofMinutes(10);

  @TempDir Path directory;

  @Test
  void learnerRefusesCandidateWhoseLogEndsBeforeItsAddition() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, NEVER)) {
      server.append("A", 1, 0, 0, server.proposals(1, 1));
      addAsLearner(server, 2, 1001);
      assertThat(server.grantsVote("B", 2)).isFalse();
      assertThat(server.context.getTerm()).isEqualTo(1);
      assertThat(server.grantsVote("B", 3)).isTrue();
    }
  }

  @Test
  void learnerWithAnEmptyLogRefusesEveryCandidate() throws Exception {
    try (StandaloneRaftServer server = StandaloneRaftServer.openGuarded(directory, NEVER)) {
      addAsLearner(server, 1, 1);
      assertThat(server.grantsPreVote("B", 2)).isFalse();
      assertThat(server.grantsVote("B", 2)).isFalse();
    }
  }

  private static void addAsLearner(StandaloneRaftServer server, long term, long index)
      throws Exception {
    new RaftThreadExecutor(server.context)
        .runAndWait(
            () -> {
              Configuration old = server.context.getCluster().getConfiguration();
              server
                  .context
                  .getCluster()
                  .configure(new Configuration(index, term, old.time(), old.members()));
              server.context.transition(Role.PROMOTABLE);
            },
            Duration.ofSeconds(10));
  }
}
