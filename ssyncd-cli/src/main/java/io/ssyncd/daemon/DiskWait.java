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
 * The time from the stop of a node whose disk is full to its next start: the daemon stays, and its
 * control socket says why the node takes no part.
 */
final class DiskWait {
  private static final Logger log = LoggerFactory.getLogger(DiskWait.class);
  private static final long LOOK_MILLIS = 500;

  private final Settings settings;
  private final FreeSpace space;

  /** At the bound itself the next entries of the log would stop the node again. */
  private final long enough;

  private volatile String why = "";

  DiskWait(Settings settings) {
    this.settings = settings;
    this.space = new FreeSpace(settings.node().log().directory(), settings.minFreeBytes());
    this.enough = space.leastBytes() + space.leastBytes() / 4;
  }

  /** Whether lack of space is why a node may not start. */
  boolean isFull() {
    return free() < space.leastBytes();
  }

  /** Whether it is why a node stopped a moment ago: others may have made some room meanwhile. */
  boolean isLow() {
    return free() < enough;
  }

  /** What is waited for, in words. */
  String why() {
    return why;
  }

  /** Whether it has to wait still. */
  private boolean isDue() {
    long bytes = free();
    why =
        String.format(
            "Waiting for free disk space: %s. This member stays out of the cluster, and rejoins"
                + " automatically when %d MiB are free.",
            space.text(bytes), enough / (1024 * 1024) + 1);
    return bytes < enough;
  }

  /** What cannot be seen is no reason to wait: the next start says what is wrong. */
  private long free() {
    try {
      return space.look().bytes();
    } catch (IOException e) {
      log.warn("Cannot determine the free disk space in {}.", space.directory(), e);
      return Long.MAX_VALUE;
    }
  }

  /**
   * Waits for room.
   *
   * @param end done when the daemon is to end instead; completed if somebody says quit
   * @throws IOException if the control socket cannot be made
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
