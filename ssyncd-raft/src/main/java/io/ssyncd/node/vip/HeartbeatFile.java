package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that ssyncd rewrites regularly, so that keepalived's check script {@code
 * deploy/keepalived/ssyncd-alive} can tell whether the daemon works. A second file holds the
 * process ID, with which the script notices a killed daemon sooner.
 *
 * <p>The file holds the host's uptime at the last heartbeat, in hundredths of a second. Unlike the
 * wall clock, uptime cannot jump and make a heartbeat look old.
 *
 * <p>Only the thread that writes keepalived's track file writes and closes this one.
 */
final class HeartbeatFile {

  private static final Logger log = LoggerFactory.getLogger(HeartbeatFile.class);

  /** The script takes over at 1.75 s. The margin covers the resolution of the uptime. */
  private static final Duration MAX_AGE = Duration.ofMillis(1_700);

  /** After a start or a hang, these heartbeats give the policy time to learn where the VIP is. */
  private static final int BEATS_UNTIL_STEADY = 4;

  private final MemberRuntime runtime;
  private final KeepalivedFiles files;
  private final Path file;
  private final Path pidFile;
  private volatile int beatsInARow;
  private volatile long lastBeatNanos;
  private boolean failing;
  private boolean closed;

  HeartbeatFile(MemberRuntime runtime, KeepalivedFiles files, Path file) {
    this.runtime = runtime;
    this.files = files;
    this.file = file.toAbsolutePath();
    this.pidFile = sibling(".pid");
  }

  /** Returns this file's path with another suffix than {@code .alive}. */
  Path sibling(String suffix) {
    return Path.of(file.toString().replaceFirst("\\.alive$", suffix));
  }

  /** Returns whether the last few heartbeats were on time, and the latest is still current. */
  boolean isSteady() {
    return isCurrent() && beatsInARow >= BEATS_UNTIL_STEADY;
  }

  private boolean isCurrent() {
    return runtime.nanoTime() - lastBeatNanos < MAX_AGE.toNanos();
  }

  /**
   * Returns the heartbeat file next to the track file, or else next to the notify FIFO. Returns
   * empty on a witness or if neither is configured.
   */
  static Optional<HeartbeatFile> fromConfig(
      MemberRuntime runtime, KeepalivedFiles files, NodeConfig config) {
    return config
        .promotion()
        .trackFile()
        .or(() -> config.promotion().following().notifyFifo())
        .filter(neighbour -> !config.witness())
        .map(
            neighbour ->
                new HeartbeatFile(
                    runtime, files, neighbour.resolveSibling(neighbour.getFileName() + ".alive")));
  }

  /**
   * Writes a new heartbeat to the file. If the write fails, deletes the file, because keepalived's
   * check script would mistake the old heartbeat for a hung daemon.
   */
  void writeHeartbeat() {
    if (closed) {
      return;
    }
    beatsInARow = isCurrent() ? Math.min(beatsInARow + 1, BEATS_UNTIL_STEADY) : 1;
    lastBeatNanos = runtime.nanoTime();
    try {
      if (beatsInARow == 1 || failing) {
        files.replace(pidFile, ProcessHandle.current().pid());
      }
      files.replace(file, readUptimeCentiseconds());
      failing = false;
    } catch (IOException e) {
      if (!failing) {
        log.warn(
            "Cannot write {}, so keepalived cannot tell that the daemon works: {}", file, "" + e);
      }
      failing = true;
      deleteFileQuietly();
    }
  }

  /** Removes the file and ignores later heartbeats. */
  void close() {
    closed = true;
    deleteFileQuietly();
  }

  private void deleteFileQuietly() {
    try {
      files.delete(file);
      files.delete(pidFile);
    } catch (IOException e) {
      log.debug("Cannot remove {}", file, e);
    }
  }

  long readUptimeCentiseconds() throws IOException {
    return runtime.uptime().toMillis() / 10;
  }
}
