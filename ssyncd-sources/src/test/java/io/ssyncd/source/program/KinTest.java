package io.ssyncd.source.program;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class KinTest {
  /**
   * A parent that is over before its child has become another program: for that moment the kernel
   * shows no environment of the child. It kept the pipe, and the reader waited for good. Without
   * load it takes thousands of rounds to hit.
   */
  @Test
  @Timeout(60)
  void killsAChildThatIsInTheMiddleOfExec() throws Exception {
    for (int round = 0; round < 100; round++) {
      Kin kin = new Kin();
      Process shell = kin.mark(new ProcessBuilder("sh", "-c", "sleep 1000 & exit 3")).start();
      shell.waitFor();
      assertThat(kin.killRest()).isTrue();
      assertThat(shell.getInputStream().readAllBytes()).isEmpty();
    }
  }

  @Test
  void doesNotKillAnUnrelatedProcessWithAnEmptyEnvironment() throws Exception {
    Process stranger = new ProcessBuilder("env", "-i", "sleep", "1000").start();
    try {
      assertThat(new Kin().killRest()).isTrue();
      assertThat(stranger.isAlive()).isTrue();
    } finally {
      stranger.destroyForcibly();
    }
  }
}
