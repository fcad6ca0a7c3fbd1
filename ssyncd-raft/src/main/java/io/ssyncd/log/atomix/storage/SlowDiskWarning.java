package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.LogWarning;
import io.ssyncd.log.atomix.base.FlushMonitor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns while the disk of the Raft log is slow or hangs. */
public final class SlowDiskWarning {
  private static final Logger log = LoggerFactory.getLogger(SlowDiskWarning.class);

  private final FlushMonitor flushes;
  private final String disk;
  private boolean logged;

  /** Looks up the device at once, because that could block later, when the disk hangs. */
  public SlowDiskWarning(Path directory, FlushMonitor flushes) {
    this.flushes = flushes;
    this.disk = "The disk of " + directory + describeDevice(directory);
  }

  private static String describeDevice(Path directory) {
    try {
      return " (" + Files.getFileStore(directory).name() + ")";
    } catch (IOException e) {
      log.debug("Cannot determine the device of {}.", directory, e);
      return "";
    }
  }

  /** Returns the warning, if any. Thread-safe. */
  public Optional<LogWarning> current() {
    long millis = flushes.longestFlush().toMillis();
    String problem;
    if (flushes.isHung()) {
      problem =
          " hangs: a flush has taken "
              + millis
              + " ms or more. This member acknowledges no changes meanwhile.";
    } else if (flushes.isSlow()) {
      problem =
          " is slow: flushes take up to " + millis + " ms. Replication and failovers take longer.";
    } else {
      return Optional.empty();
    }
    return Optional.of(
        new LogWarning(
            "disk-slow", disk + problem + " Check the disk's health, and what else writes to it."));
  }

  /**
   * Logs the start and the end of the warning. Call it periodically, on one thread. The member's
   * sampler cannot do this, because a hung disk may block it.
   */
  public void logChange() {
    Optional<LogWarning> warning = current();
    if (warning.isPresent() && !logged) {
      log.warn("disk-slow: {}", warning.get().text());
    } else if (warning.isEmpty() && logged) {
      log.info("disk-slow has cleared.");
    }
    logged = warning.isPresent();
  }
}
