package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that ssyncd rewrites regularly, so that keepalived's check script {@code
 * deploy/keepalived/ssyncd-alive} can detect a hung daemon. The script reports no problem if the
 * file is missing.
 *
 * <p>The file holds the host's uptime at the last heartbeat, in hundredths of a second. Unlike the
 * wall clock, uptime cannot jump and make a heartbeat look old.
 *
 * <p>Only the thread that writes keepalived's track file uses this class.
 */
public final class HeartbeatFile {
  private static final Path UPTIME = Path.of("/proc/uptime");
  private static final Logger log = LoggerFactory.getLogger(HeartbeatFile.class);

  private final Path file;
  private boolean failing;
  private boolean closed;

  HeartbeatFile(Path file) {
    this.file = file.toAbsolutePath();
  }

  /**
   * Returns the heartbeat file next to the track file, or else next to the notify FIFO. Returns
   * empty on a witness or if neither is configured.
   */
  public static Optional<HeartbeatFile> fromConfig(NodeConfig config) {
    return config
        .promotion()
        .trackFile()
        .or(() -> config.promotion().following().notifyFifo())
        .filter(neighbour -> !config.witness())
        .map(
            neighbour ->
                new HeartbeatFile(neighbour.resolveSibling(neighbour.getFileName() + ".alive")));
  }

  /**
   * Writes a new heartbeat to the file. If the write fails, deletes the file, because keepalived's
   * check script would mistake the old heartbeat for a hung daemon.
   */
  public void writeHeartbeat() {
    if (closed) {
      return;
    }
    try {
      SingleNumberFileWriter.replaceFileAtomically(file, readUptimeCentiseconds());
      failing = false;
    } catch (IOException e) {
      if (!failing) {
        log.warn("Cannot write {}, so keepalived cannot detect a hung daemon: {}", file, "" + e);
      }
      failing = true;
      deleteFileQuietly();
    }
  }

  /** Removes the file and ignores later heartbeats. */
  public void close() {
    closed = true;
    deleteFileQuietly();
  }

  private void deleteFileQuietly() {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      log.debug("Cannot remove {}", file, e);
    }
  }

  /**
   * Returns the host's uptime in hundredths of a second. The first field of /proc/uptime always has
   * two decimals.
   */
  private static long readUptimeCentiseconds() throws IOException {
    String line = Files.readString(UPTIME, StandardCharsets.US_ASCII);
    return Long.parseLong(line.substring(0, line.indexOf(' ')).replace(".", ""));
  }
}
