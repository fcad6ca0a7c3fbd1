package io.ssyncd.log.atomix;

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
final class SpaceWatch implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(SpaceWatch.class);

  private final FreeSpace space;
  private final Runnable handOver;
  private final Halt halt;
  private final AtomicBoolean gone = new AtomicBoolean();
  private volatile Optional<String> low = Optional.empty();

  /**
   * @param handOver tries to transfer leadership to another member, and may block for seconds
   */
  SpaceWatch(FreeSpace space, Runnable handOver, Halt halt) {
    this.space = space;
    this.handOver = handOver;
    this.halt = halt;
  }

  /** Returns the current warning about low disk space, or empty if there is enough space. */
  Optional<String> low() {
    return low;
  }

  @Override
  public void run() {
    FreeSpace.Look look;
    try {
      look = space.look();
    } catch (IOException e) {
      log.warn("Cannot determine the free disk space in {}.", space.directory(), e);
      return;
    }
    switch (look.state()) {
      case ENOUGH -> low = Optional.empty();
      case LOW -> {
        String text =
            "Disk space is low: "
                + space.text(look.bytes())
                + ". This member stops if the free space falls below cluster.min-free.";
        if (low.isEmpty()) {
          log.warn("{}", text);
        }
        low = Optional.of(text);
      }
      case GONE -> stop(space.text(look.bytes()));
    }
  }

  private void stop(String why) {
    if (!gone.compareAndSet(false, true)) {
      return;
    }
    low = Optional.of(why);
    log.error(
        "This member will stop because {}. If it is the leader, it first tries to transfer"
            + " leadership to another member.",
        why);
    Threads.startDaemon(
        "ssyncd-log-space",
        () -> {
          handOver.run();
          String text =
              why
                  + "; this member stopped before the disk was full; free some disk space, then"
                  + " start it again";
          halt.now(text, new IOException(why));
        });
  }
}
