package io.ssyncd.node.base;

import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Stores whether this member is in maintenance mode, in which it votes and replicates but gives up
 * leadership and the VIP. A marker file in the data directory preserves the mode across restarts.
 * Thread-safe.
 */
public final class MaintenanceModeFlag {
  private final Path file;
  private volatile boolean enabled;

  /** Loads the maintenance mode from the marker file in the data directory. */
  public MaintenanceModeFlag(Path dataDirectory) {
    this.file = dataDirectory.resolve("out-of-service");
    // The file exists while the member is in maintenance mode. If a disk error prevents the check,
    // assume maintenance mode, so that the host gets no clients.
    this.enabled = !Files.notExists(file);
  }

  public boolean isEnabled() {
    return enabled;
  }

  /**
   * Turns maintenance mode on or off.
   *
   * @throws IOException if the marker file cannot be updated; the mode is then unchanged
   */
  public synchronized void setEnabled(boolean shouldEnable) throws IOException {
    if (shouldEnable) {
      OwnFiles.write(file, "until ssyncdctl maintenance off\n");
    } else {
      Files.deleteIfExists(file);
    }
    enabled = shouldEnable;
  }
}
