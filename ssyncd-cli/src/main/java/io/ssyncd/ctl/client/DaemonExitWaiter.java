package io.ssyncd.ctl.client;

import io.ssyncd.cli.response.HandoverResponses.QuitResponse;
import io.ssyncd.ctl.terminal.TerminalProgressLine;
import io.ssyncd.log.process.ProcessStat;
import java.time.Duration;

/** Waits for the daemon's process to exit after a shutdown request. */
public final class DaemonExitWaiter {
  /** Includes the 25 s for which the daemon may wait for an upstream balancer. */
  private static final Duration TIMEOUT = Duration.ofSeconds(40);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private DaemonExitWaiter() {}

  /**
   * Waits for the daemon's process to exit, because scripts often start a new daemon immediately
   * afterwards. The timeout is 40 s plus any extra time that the daemon asks for.
   *
   * @param response the daemon's response to the shutdown request, which supplies the process ID
   *     and the extra time
   * @return a sentence that tells the operator whether the process has exited
   */
  public static String awaitExit(CliContext context, QuitResponse response) {
    long pid = response.pid();
    long deadlineNanos = System.nanoTime() + TIMEOUT.plusSeconds(response.delaySeconds()).toNanos();
    try (TerminalProgressLine unused = context.startProgress("waiting for the daemon to exit")) {
      while (pid > 0
          && ProcessStat.read(pid).filter(ProcessStat::isAlive).isPresent()
          && System.nanoTime() - deadlineNanos < 0) {
        Thread.sleep(POLL_INTERVAL.toMillis());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return pid > 0 && ProcessStat.read(pid).filter(ProcessStat::isAlive).isEmpty()
        ? "The daemon on this host has stopped."
        : "The daemon on this host is still shutting down.";
  }
}
