package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class PeerProcessTest {
  @Test
  void processIdentityIsStableAndDiffersBetweenProcesses() throws Exception {
    ProcessHandle self = ProcessHandle.current();
    PeerProcess first = PeerProcess.findRunning(self.pid()).orElseThrow();
    assertThat(PeerProcess.findRunning(self.pid())).contains(first);
    Process child = new ProcessBuilder("cat").start();
    PeerProcess other = PeerProcess.findRunning(child.pid()).orElseThrow();
    assertThat(other).isNotEqualTo(first);
    child.destroyForcibly().waitFor();
    assertThat(PeerProcess.findRunning(child.pid())).isEmpty();
    assertThat(other.estimateConfigLoadTimeMs()).isEmpty();
  }

  @Test
  void estimatesConfigLoadTimeFromProcessStartTime() {
    ProcessHandle self = ProcessHandle.current();
    Instant start = self.info().startInstant().orElseThrow();
    long configured =
        PeerProcess.findRunning(self.pid()).orElseThrow().estimateConfigLoadTimeMs().orElseThrow();
    // Allow about one second, because the JDK truncates the boot time to whole seconds.
    assertThat(configured).isBetween(start.toEpochMilli() - 1100, start.toEpochMilli() + 1100);
  }

  @Test
  void estimatesWhenPoundWorkerLoadedItsConfig() {
    assertThat(PeerProcess.estimateConfigLoadTimeTicks(1000, 1040)).isEqualTo(1040);
    assertThat(PeerProcess.estimateConfigLoadTimeTicks(1000, 90_000))
        .as("a later one")
        .isEqualTo(1000);
  }

  @Test
  void forkedWorkerFindsItsMonitorProcess() throws IOException, InterruptedException {
    // A forked subshell has its parent's name and command line but a later start time, like Pound's
    // worker.
    Process monitor =
        new ProcessBuilder("sh", "-c", "read x; ( echo $$; read y; exit 0 ) ; exit 0")
            .redirectErrorStream(true)
            .start();
    try {
      PeerProcess parent = PeerProcess.findRunning(monitor.pid()).orElseThrow();
      org.awaitility.Awaitility.await()
          .until(
              () ->
                  System.currentTimeMillis() - parent.estimateConfigLoadTimeMs().orElseThrow()
                      > 100);
      monitor.getOutputStream().write('\n');
      monitor.getOutputStream().flush();
      assertThat(monitor.getInputStream().read()).isPositive();
      ProcessHandle fork = monitor.children().findFirst().orElseThrow();
      PeerProcess worker = PeerProcess.findRunning(fork.pid()).orElseThrow();
      assertThat(worker.startTicks()).isGreaterThan(parent.startTicks());
      assertThat(worker.findPoundParentProcess()).contains(parent);
    } finally {
      monitor.destroyForcibly().waitFor();
    }
  }
}
