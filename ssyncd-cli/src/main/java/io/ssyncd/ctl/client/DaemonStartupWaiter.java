package io.ssyncd.ctl.client;

import io.ssyncd.log.process.ProcessStat;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Waits for a newly started daemon to open its control socket, because scripts often query the
 * daemon immediately after starting it.
 *
 * <p>Only a daemon process younger than the maximum startup time is waited for. An older daemon
 * that is unreachable probably listens on a different socket, so waiting would not help.
 */
public final class DaemonStartupWaiter {
  /** The longest time that a new daemon may need to open its control socket. */
  static final Duration MAX_STARTUP_TIME = Duration.ofSeconds(10);

  private static final Duration POLL = Duration.ofMillis(50);
  private static final String MAIN = "io.ssyncd.daemon.Main";

  private final Duration maxStartupTime;
  private final long deadlineNanos;

  /**
   * Creates a waiter whose deadline is {@code maxStartupTime} from now. Does not block.
   *
   * @param maxStartupTime the longest time that a daemon may need to start; older daemon processes
   *     are not waited for
   */
  public DaemonStartupWaiter(Duration maxStartupTime) {
    this.maxStartupTime = maxStartupTime;
    this.deadlineNanos = System.nanoTime() + maxStartupTime.toNanos();
  }

  /**
   * Sleeps for one poll interval if a daemon is starting and the deadline has not passed.
   *
   * @return true if the caller should try to connect again
   */
  public boolean sleepIfDaemonIsStarting() {
    if (System.nanoTime() - deadlineNanos >= 0 || !isDaemonStarting()) {
      return false;
    }
    try {
      Thread.sleep(POLL.toMillis());
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private boolean isDaemonStarting() {
    try (DirectoryStream<Path> processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
      Duration uptime = MemberRuntime.system().uptime();
      for (Path process : processes) {
        if (isRecentlyStartedDaemonProcess(process, uptime)) {
          return true;
        }
      }
    } catch (IOException e) {
      return false; // Without /proc, a starting daemon cannot be detected.
    }
    return false;
  }

  private boolean isRecentlyStartedDaemonProcess(Path procPidDirectory, Duration uptime) {
    try {
      if (ProcessStat.read(procPidDirectory)
          .filter(stat -> stat.ageAt(uptime).compareTo(maxStartupTime) <= 0)
          .isEmpty()) {
        return false;
      }
      String line =
          Files.readString(procPidDirectory.resolve("cmdline"), StandardCharsets.ISO_8859_1);
      return line.contains("\0" + MAIN + "\0") || line.contains("/ssyncd\0");
    } catch (IOException e) {
      // Ignore the error, which means that the process has exited or that this user cannot read its
      // /proc entry.
      return false;
    }
  }
}
