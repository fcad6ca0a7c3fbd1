package io.ssyncd.daemon;

import io.ssyncd.daemon.control.WaitingToJoinHandler;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.socket.ControlSockets;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.node.warning.HostWarning;
import java.io.IOException;
import java.nio.file.NotDirectoryException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for free disk space when a member cannot even run with a paused log, such as a new one. The
 * daemon keeps running and tells control socket clients why it is waiting.
 */
final class FreeDiskSpaceWaiter {
  private static final Logger log = LoggerFactory.getLogger(FreeDiskSpaceWaiter.class);
  private static final long POLL_INTERVAL_MILLIS = 500;

  private final Settings settings;
  private final FreeSpace space;

  private volatile String statusMessage = "";

  FreeDiskSpaceWaiter(Settings settings) {
    this.settings = settings;
    this.space = new FreeSpace(settings.node().log().directory(), settings.minFreeBytes());
  }

  boolean isFreeSpaceBelowConfiguredMinimum() {
    return freeBytes() < space.minFreeBytes();
  }

  /**
   * Returns whether the free disk space is below the restart threshold, which is 25% above the
   * configured minimum.
   *
   * <p>After the member has stopped with an error, the daemon takes a true result to mean that a
   * full disk was the cause. The 25% margin keeps this diagnosis correct even if a little space has
   * been freed since the error.
   */
  boolean isFreeSpaceTooLowToRestart() {
    return freeBytes() < space.resumeBytes();
  }

  String waitingForSpaceMessage() {
    return statusMessage;
  }

  /**
   * Updates the status message and returns whether the free space is still too low for a restart.
   */
  private boolean isDiskSpaceStillLow() {
    long bytes = freeBytes();
    statusMessage =
        String.format(
            "Waiting for free disk space: %s. This member stays out of the cluster, and rejoins"
                + " automatically when %s are free.",
            space.describeFreeAndRequiredSpace(bytes), space.describeResumeBytes());
    return bytes < space.resumeBytes();
  }

  /**
   * Returns the free space in the data directory, or {@code Long.MAX_VALUE} if it is unknown, so
   * that the wait ends and the next start reports the real error.
   */
  private long freeBytes() {
    try {
      return space.measure().freeBytes();
    } catch (NotDirectoryException notCreatedYet) {
      return Long.MAX_VALUE;
    } catch (IOException e) {
      log.warn("Cannot determine the free disk space in {}.", space.directory(), e);
      return Long.MAX_VALUE;
    }
  }

  /**
   * Blocks until enough disk space is free or the daemon is asked to stop.
   *
   * @param stopRequest ends the wait when completed; a quit request completes this future
   * @throws IOException if the control socket cannot be created
   */
  void awaitFreeSpace(CompletableFuture<Integer> stopRequest)
      throws IOException, InterruptedException {
    WaitingToJoinHandler waiting =
        new WaitingToJoinHandler(
            settings.node().name(),
            settings.node().log().cluster(),
            HostWarning.DISK_FULL.code(),
            () -> statusMessage,
            () -> stopRequest.complete(ExitCode.OK));
    try (ControlSockets socket = new ControlSockets(settings.control(), waiting)) {
      boolean keepWaiting = isDiskSpaceStillLow();
      log.error("{}", statusMessage);
      socket.start();
      while (keepWaiting && !waitBrieflyForStopRequest(stopRequest)) {
        keepWaiting = isDiskSpaceStillLow();
      }
    }
  }

  private static boolean waitBrieflyForStopRequest(CompletableFuture<Integer> stopRequest)
      throws InterruptedException {
    try {
      Integer unused = stopRequest.get(POLL_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
      return true;
    } catch (TimeoutException notYet) {
      return false;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
  }
}
