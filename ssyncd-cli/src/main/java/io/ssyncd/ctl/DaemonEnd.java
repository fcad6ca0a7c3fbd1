package io.ssyncd.ctl;

import io.ssyncd.cli.response.HandoverResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The end of a daemon that was told to. */
final class DaemonEnd {
  private static final Duration MOST = Duration.ofSeconds(15);
  private static final Duration POLL = Duration.ofMillis(20);

  private DaemonEnd() {}

  /**
   * Waits until the process has ended, or for 15 s: scripts start the next one at once.
   *
   * @param answer may name the process, and how much longer it can take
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

  /** A dead process that nobody has buried has given back all that it held. */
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
