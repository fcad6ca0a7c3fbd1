package io.ssyncd.log.atomix;

import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.storage.LeaderChangeLogger;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Tests that the log messages of three real members distinguish a handover from a leader crash.
 * Runs in isolation because loggers are global.
 */
@Isolated
@Tag("raft")
class LostLeaderLogTest {
  @TempDir Path directory;

  @Test
  void logsWarningAfterLeaderCrashButNotAfterHandover() throws Exception {
    try (LogCluster cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(config, AtomixLogTest.SMALL),
                member -> ((AtomixLog) member).abort())
            .startAll()) {
      LogCluster.Node first = cluster.leader();
      String successor = cluster.followers().get(0).name();
      first.propose("before");
      cluster.awaitConvergence();
      try (CapturedLog log = CapturedLog.startCapturing(LeaderChangeLogger.class)) {
        first.log().transfer(successor).get(30, TimeUnit.SECONDS);
        cluster.leader().propose("after the handover");
        cluster.awaitConvergence();
        assertThat(log.messagesAt(WARN)).isEmpty();

        String lost = cluster.leader().name();
        cluster.kill(lost);
        await().atMost(LogCluster.TIMEOUT).until(() -> log.messagesAt(WARN).size() >= 2);
        cluster.leader().propose("after the crash");
        cluster.awaitConvergence();
        assertThat(log.messagesAt(WARN)).hasSize(2).allMatch(line -> line.contains(lost));
      }
    }
  }
}
