package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/**
 * Tests that the {@code pound-deaf} warning never advises killing a Pound process that no monitor
 * process would restart.
 */
class PoundDeafWarningAdviceTest {
  private static final Path SOCKET = Path.of("/tmp/shop.sock");

  @Test
  void advisesKillingPoundWorkerOnlyIfItIsSupervised() throws Exception {
    // A subshell has its parent's name and command line, as Pound's worker does.
    Process monitor = new ProcessBuilder("sh", "-c", "( echo up; read y; exit 0 ); exit 0").start();
    try {
      assertThat(monitor.inputReader().readLine()).isEqualTo("up");
      long worker = monitor.children().findFirst().orElseThrow().pid();

      Warning monitored = noEventsWarningFor(worker);
      assertThat(monitored.fields()).containsEntry("monitor", "true");
      assertThat(monitored.text()).contains("kill -9 " + worker);
      assertThat(WarningCatalogue.adviceFor(monitored)).contains("kill -9 " + worker);

      Warning single = noEventsWarningFor(monitor.pid());
      assertThat(single.fields()).containsEntry("monitor", "false");
      assertThat(single.text()).contains("Restart this Pound").doesNotContain("kill");
      assertThat(WarningCatalogue.adviceFor(single)).startsWith("Restart");
    } finally {
      monitor.getOutputStream().close();
      monitor.waitFor();
    }
  }

  /**
   * A process in another PID namespace appears as PID 0, and {@code kill -9 0} would kill the
   * operator's own process group.
   */
  @Test
  void doesNotSuggestKillingPoundIfItsPidIsUnknown() {
    Warning warning = PoundLink.noEventsWarning(SOCKET, new PeerProcess(0, 1));

    assertThat(warning.fields()).isEmpty();
    assertThat(warning.text()).contains("Restart this Pound").doesNotContain("kill");
  }

  private static Warning noEventsWarningFor(long pid) {
    return PoundLink.noEventsWarning(SOCKET, PeerProcess.findRunning(pid).orElseThrow());
  }
}
