package io.ssyncd.node.feed;

import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A marker file that records that this host normally runs its proxies while it is a standby. With
 * the file, a proxy that fails to start at boot is reported as a fault. Without it, ssyncd would
 * assume that the proxy is deliberately started only when the host becomes leader.
 */
public final class StandbyRunsProxiesMarkerFile {

  private static final Logger log = LoggerFactory.getLogger(StandbyRunsProxiesMarkerFile.class);

  private final Path file;
  private final Executor writer;
  private volatile boolean set;

  /**
   * Loads the marker file from the data directory.
   *
   * @param writer writes the file, so that the node thread does not wait for the disk
   */
  public StandbyRunsProxiesMarkerFile(Path dataDirectory, Executor writer) {
    this.file = dataDirectory.resolve("proxies-run-on-standby");
    this.writer = writer;
    this.set = Files.exists(file);
  }

  boolean areProxiesExpectedOnStandby() {
    return set;
  }

  /**
   * Records that this host's proxies also run while the host is a standby, and writes the marker
   * file asynchronously. Called on the node thread.
   */
  void setAndPersist() {
    if (!set) {
      set = true;
      writer.execute(this::writeMarkerFile);
    }
  }

  private void writeMarkerFile() {
    try {
      OwnFiles.write(
          file,
          "This file records that Pound normally runs while this host is a standby, so ssyncd"
              + " treats a stopped Pound as a fault.\n");
    } catch (IOException e) {
      log.warn(
          "Cannot write {}. After this daemon restarts, the other members may not warn if Pound"
              + " fails to start on this host. Cause: {}",
          file,
          e.toString());
    }
  }
}
