package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically checks the free disk space, and warns when it is low. Below the minimum, it
 * transfers leadership and stops the member. With a full disk, Atomix would remain the leader
 * without responding to requests.
 */
public final class DiskSpaceMonitor implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(DiskSpaceMonitor.class);

  private final FreeSpace space;
  private final Runnable transferLeadership;
  private final FatalErrorHandler halt;
  private final AtomicBoolean stopping = new AtomicBoolean();
  private volatile Optional<String> lowSpaceWarning = Optional.empty();

  /**
   * @param transferLeadership tries to transfer leadership to another member, and may block for
   *     seconds
   */
  public DiskSpaceMonitor(FreeSpace space, Runnable transferLeadership, FatalErrorHandler halt) {
    this.space = space;
    this.transferLeadership = transferLeadership;
    this.halt = halt;
  }

  public Optional<String> lowSpaceWarning() {
    return lowSpaceWarning;
  }

  @Override
  public void run() {
    if (lowSpaceWarning.isEmpty() && space.isEnough()) {
      return;
    }
    FreeSpace.Measurement measurement;
    try {
      measurement = space.measure();
    } catch (IOException e) {
      log.warn("Cannot determine the free disk space in {}.", space.directory(), e);
      return;
    }
    switch (measurement.level()) {
      case ENOUGH -> lowSpaceWarning = Optional.empty();
      case LOW -> {
        String text =
            "Disk space is low: "
                + space.describeFreeAndRequiredSpace(measurement.freeBytes())
                + ". This member stops if the free space falls below that minimum.";
        lowSpaceWarning = Optional.of(text);
      }
      case BELOW_MINIMUM ->
          transferLeadershipAndHalt(space.describeFreeAndRequiredSpace(measurement.freeBytes()));
    }
  }

  private void transferLeadershipAndHalt(String reason) {
    if (!stopping.compareAndSet(false, true)) {
      return;
    }
    lowSpaceWarning = Optional.of(reason);
    log.error(
        "This member will stop because {}. If it is the leader, it first tries to transfer"
            + " leadership to another member.",
        reason);
    Threads.startDaemon(
        "ssyncd-log-space",
        () -> {
          transferLeadership.run();
          String text =
              reason
                  + "; this member stopped before the disk was full; free some disk space, then"
                  + " start it again";
          halt.halt(text, new IOException(reason));
        });
  }
}
