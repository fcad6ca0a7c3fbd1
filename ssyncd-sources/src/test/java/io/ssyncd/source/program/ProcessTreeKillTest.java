package io.ssyncd.source.program;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.process.ProcessTracker;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ProcessTreeKillTest {
  /**
   * Regression test: the kernel shows no environment for a process during exec, so a child whose
   * parent had exited was missed. The child kept the pipe open and blocked the reader forever.
   * Without load, the race takes thousands of rounds to occur.
   */
  @Test
  @Timeout(60)
  @Tag("xt-recent")
  void killsOrphanedProcessDuringItsExecCall() throws Exception {
    for (int round = 0; round < 100; round++) {
      ProcessTracker tracker = new ProcessTracker();
      ProcessBuilder builder = new ProcessBuilder("sh", "-c", "sleep 1000 & exit 3");
      tracker.prepareChildEnvironment(builder.environment());
      Process shell = builder.start();
      shell.waitFor();
      assertThat(tracker.tryKillAllOrphans()).isTrue();
      assertThat(shell.getInputStream().readAllBytes()).isEmpty();
    }
  }

  @Test
  void doesNotKillAnUnrelatedProcessWithAnEmptyEnvironment() throws Exception {
    Process unrelated = new ProcessBuilder("env", "-i", "sleep", "1000").start();
    try {
      assertThat(new ProcessTracker().tryKillAllOrphans()).isTrue();
      assertThat(unrelated.isAlive()).isTrue();
    } finally {
      unrelated.destroyForcibly();
    }
  }
}
