package io.ssyncd.ctl;

import io.ssyncd.cli.response.HandoverResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Waits for the daemon's process to exit after a shutdown request. */
final class DaemonEnd {
  private static final Duration MOST = Duration.ofSeconds(15);
  private static final Duration POLL = Duration.ofMillis(20);

  private DaemonEnd() {}

  /**
   * Waits up to 15 s for the daemon to exit, because scripts often start a new daemon immediately.
   *
   * @param answer the daemon's response, which may contain its process ID and an additional delay
   */
  static void await(CliContext context, HandoverResponse answer) {
    long pid = answer.pid();
    long until = System.nanoTime() + MOST.plusSeconds(answer.delaySeconds()).toNanos();
    try (Progress unused = context.progress("waiting for the daemon to exit")) {
      while (pid > 0 && runs(pid) && System.nanoTime() - until < 0) {
        Thread.sleep(POLL.toMillis());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Returns whether a process is alive. A zombie counts as exited, because it has released all of
   * its resources.
   */
  private static boolean runs(long pid) {
    try {
      String stat =
          Files.readString(Path.of("/proc/" + pid + "/stat"), StandardCharsets.ISO_8859_1);
      char state = stat.charAt(stat.lastIndexOf(')') + 2);
      return state != 'Z' && state != 'X';
    } catch (IOException gone) {
      return false;
    }
  }
}
