package io.ssyncd.daemon;

import io.ssyncd.daemon.control.ControlSockets;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Waiting;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for free disk space after a full disk has stopped the member. Meanwhile the process stays
 * alive and reports the reason on the control socket.
 */
final class DiskWait {
  private static final Logger log = LoggerFactory.getLogger(DiskWait.class);
  private static final long LOOK_MILLIS = 500;

  private final Settings settings;
  private final FreeSpace space;

  /**
   * The free space needed for a restart. It is 25% above the minimum, so that the next log entries
   * do not stop the member again.
   */
  private final long enough;

  private volatile String why = "";

  DiskWait(Settings settings) {
    this.settings = settings;
    this.space = new FreeSpace(settings.node().log().directory(), settings.minFreeBytes());
    this.enough = space.leastBytes() + space.leastBytes() / 4;
  }

  /** Returns whether the free space is below the minimum that the member needs to start. */
  boolean isFull() {
    return free() < space.leastBytes();
  }

  /**
   * Returns whether low disk space probably caused the member to stop. Uses the higher restart
   * threshold, because some space may have been freed since.
   */
  boolean isLow() {
    return free() < enough;
  }

  /** Returns the message that explains the wait to operators. */
  String why() {
    return why;
  }

  /**
   * Updates the status message and returns whether the free space is still too low for a restart.
   */
  private boolean isDue() {
    long bytes = free();
    why =
        String.format(
            "Waiting for free disk space: %s. This member stays out of the cluster, and rejoins"
                + " automatically when %d MiB are free.",
            space.text(bytes), enough / (1024 * 1024) + 1);
    return bytes < enough;
  }

  /**
   * Returns {@code Long.MAX_VALUE} if the free space is unknown, so that the wait ends and the next
   * start reports the real error.
   */
  private long free() {
    try {
      return space.look().bytes();
    } catch (IOException e) {
      log.warn("Cannot determine the free disk space in {}.", space.directory(), e);
      return Long.MAX_VALUE;
    }
  }

  /**
   * Blocks until enough disk space is free or the daemon is asked to stop.
   *
   * @param end ends the wait when completed; a quit request completes this future
   * @throws IOException if the control socket cannot be created
   */
  void await(CompletableFuture<Integer> end) throws IOException, InterruptedException {
    Waiting waiting =
        new Waiting(
            settings.node().name(),
            settings.node().log().cluster(),
            WarningCatalogue.DISK_FULL.code(),
            () -> why,
            () -> end.complete(Exit.OK));
    try (ControlSockets socket = new ControlSockets(settings.control(), waiting)) {
      boolean due = isDue();
      log.error("{}", why);
      socket.start();
      while (due && !isDone(end)) {
        due = isDue();
      }
    }
  }

  private static boolean isDone(CompletableFuture<Integer> end) throws InterruptedException {
    try {
      Integer unused = end.get(LOOK_MILLIS, TimeUnit.MILLISECONDS);
      return true;
    } catch (TimeoutException notYet) {
      return false;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
  }
}
