package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.PauseDurations;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs real keepalived processes on an overloaded host. The VIP must move exactly once for each
 * track file change, and no keepalived may be killed for exceeding its real-time CPU limit.
 */
@Tag("soak")
class KeepalivedUnderLoadTest {
  private static final Logger log = LoggerFactory.getLogger(KeepalivedUnderLoadTest.class);
  private static final int LOAD = 30;
  private static final int ROUNDS = 20;

  @TempDir Path dir;
  private final List<Process> load = new ArrayList<>();

  @AfterEach
  void stop() {
    load.forEach(Process::destroyForcibly);
  }

  @Test
  void vipMovesExactlyOncePerHandoverUnderCpuLoad() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    try (KeepalivedOnlyCluster balancers =
        new KeepalivedOnlyCluster(dir, "vip-follows-leader.conf", 3)) {
      for (int i = 0; i < LOAD; i++) {
        load.add(new ProcessBuilder("nice", "-n", "19", "sh", "-c", "while :; do :; done").start());
      }
      balancers.host(0).writeTrackFile(100);
      balancers.awaitVipOn(balancers.host(0));
      runRounds(balancers);
    }
  }

  private static void runRounds(KeepalivedOnlyCluster balancers) throws IOException {
    PauseDurations moves = new PauseDurations();
    for (int round = 1; round <= ROUNDS; round++) {
      KeepalivedOnlyCluster.Host next = balancers.host(round % 3);
      final long since = System.nanoTime();
      balancers.host((round - 1) % 3).writeTrackFile(-254);
      next.writeTrackFile(100);
      balancers.awaitVipOn(next);
      moves.add(since, System.nanoTime());
      // Watch for two seconds, which is long enough for another keepalived to take the VIP back.
      await().during(Duration.ofSeconds(2)).atMost(Duration.ofMinutes(1)).until(next::holdsVip);
      assertThat(balancers.countMasterTransitions()).as("round %d", round).isEqualTo(round + 1);
    }
    log.info(
        "{} rounds at a load of {}: {}; a Pound was taken for hanging {} times",
        ROUNDS,
        Files.readString(Path.of("/proc/loadavg")).strip(),
        moves,
        balancers.countLogMatches("pound_answers\\) (failed|timed)"));
    assertThat(balancers.countLogMatches("due to signal")).isZero();
  }
}
