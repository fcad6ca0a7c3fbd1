package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Regression tests for bugs found by random fault injection, one test per bug. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
class RandomFaultRegressionTest {
  @TempDir Path directory;

  private final FaultyNetwork network = new FaultyNetwork();

  private LogCluster cluster(int members) {
    return new LogCluster(
        directory,
        members,
        config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
        log -> ((AtomixLog) log).abort());
  }

  /**
   * Regression test: the leader did not resend a snapshot that it had already sent, so a wiped
   * member applied the remaining log entries to an empty state.
   */
  @Test
  void resendsSnapshotToWipedMember() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      String away = cluster.followers().get(0).name();
      cluster.kill(away);
      Node leader = cluster.leader();
      String padding = "x".repeat(150_000);
      for (int i = 0; i < 20; i++) {
        leader.propose(i + padding);
      }
      leader.log().snapshot().get(20, TimeUnit.SECONDS);
      leader.propose("after the snapshot");
      Node back = cluster.start(away);
      cluster.awaitConvergence();
      assertThat(back.machine().restoreCount()).isPositive();

      cluster.kill(away);
      deleteFilesIn(directory.resolve(away));
      assertThat(cluster.leader()).isSameAs(leader);
      leader.propose("before it is back");
      Node emptied = cluster.start(away);
      leader.propose("after it is back");
      cluster.awaitConvergence();
      assertThat(emptied.machine().restoreCount()).isPositive();
      assertThat(emptied.machine().size()).isEqualTo(23);
    }
  }

  private static void deleteFilesIn(Path log) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(log)) {
      for (Path file : files) {
        Files.delete(file);
      }
    }
  }

  /**
   * Regression test: a deposed leader notified its listener after adopting the new term but before
   * giving up the leader role.
   */
  @Test
  void aDeposedLeaderDoesNotAnnounceItselfInItsSuccessorsTerm() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      for (int round = 0; round < 3; round++) {
        Node old = cluster.leader();
        Node successor = cluster.followers().get(0);
        successor.log().transfer(successor.name()).get(10, TimeUnit.SECONDS);
        successor.propose("round " + round);
        long term = successor.log().status().term();
        await()
            .atMost(LogCluster.TIMEOUT)
            .until(
                () -> old.listener().events().contains("leader " + successor.name() + " " + term));
        assertThat(old.listener().events()).doesNotContain("role LEADER " + term);
      }
    }
  }
}
