package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.AtomixLogTest;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeakedLogReaderCloserTest {
  private static final int ELECTIONS = 12;

  @TempDir Path directory;

  /**
   * Plain Atomix leaks two file descriptors per election in a cluster of three. Some may still leak
   * when two elections happen between two cleanup runs.
   */
  @Test
  @Tag("raft")
  void electionsLeaveNoFilesOpen() throws Exception {
    try (LogCluster cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(config, AtomixLogTest.SMALL),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      cluster.leader().propose("first");
      cluster.awaitConvergence();
      long before = countOpenSegments();
      long term = cluster.leader().log().status().term();
      for (int election = 0; election < ELECTIONS; election++) {
        Node successor = cluster.followers().get(0);
        // A transfer may be rejected while the previous one is in progress. The test needs only
        // some transfers to succeed.
        var unused = successor.log().transfer(successor.name()).handle((led, error) -> true).get();
        cluster.awaitConvergence();
      }
      assertThat(cluster.leader().log().status().term()).isGreaterThan(term);
      await().atMost(LogCluster.TIMEOUT).until(() -> countOpenSegments() < before + ELECTIONS);
    }
  }

  /** Returns how many file descriptors this process has open on the members' log segments. */
  private long countOpenSegments() throws IOException {
    long open = 0;
    try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
      for (Path descriptor : descriptors) {
        try {
          String file = Files.readSymbolicLink(descriptor).toString();
          if (file.startsWith(directory.toRealPath().toString()) && file.endsWith(".log")) {
            open++;
          }
        } catch (IOException e) {
          // The file descriptor was closed after it was listed.
          continue;
        }
      }
    }
    return open;
  }
}
