package io.ssyncd.log.atomix;

import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.log.LogCluster;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Three real members tell a handover from a crash. Isolated, because loggers are global. */
@Isolated
class LostLeaderLogTest {
  @TempDir Path directory;

  @Test
  void bothSurvivorsWarnOfACrashAndNoMemberOfAHandover() throws Exception {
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
      cluster.awaitEqual();
      try (CapturedLog log = CapturedLog.of(LeaderLog.class)) {
        first.log().transfer(successor).get(30, TimeUnit.SECONDS);
        cluster.leader().propose("after the handover");
        cluster.awaitEqual();
        assertThat(log.at(WARN)).isEmpty();

        String lost = cluster.leader().name();
        cluster.kill(lost);
        await().atMost(LogCluster.PATIENCE).until(() -> log.at(WARN).size() >= 2);
        cluster.leader().propose("after the crash");
        cluster.awaitEqual();
        assertThat(log.at(WARN)).hasSize(2).allMatch(line -> line.contains(lost));
      }
    }
  }
}
