package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Strangers;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file whose number keepalived adds to this host's priority. Replaced by rename, for keepalived
 * takes an empty file for 0; written again and again, for its option {@code overwrite} resets the
 * file at each of its starts (keepalived 2.2.7). Where a lower number cannot be written, on a full
 * disk, the file is taken away: keepalived takes a missing one for 0, and must not believe a 100
 * that is over.
 *
 * <p>Writing may wait for the disk, so it is not done by the node's thread. Thread-safe.
 */
public final class TrackFile {
  /** All sinks are verified, and a majority is there. */
  public static final int READY = 100;

  /** Service is possible; persistence is not, or not for all. */
  public static final int DEGRADED = 50;

  /** Just elected: takes a VIP that its holder has abandoned, but preempts no serving member. */
  public static final int STANDING_BY = 25;

  /** Another node is better. */
  public static final int NOT_READY = 0;

  /** Could serve, but another member would lose fewer sessions or take over sooner. */
  public static final int BEHIND = -25;

  /** Any other node is better, one that is not ready as well. */
  public static final int OUTDONE = -50;

  /** keepalived's FAULT: no address here at all. */
  public static final int KEEP_AWAY = -254;

  /** A write that takes longer hangs, and with it what keepalived is told. */
  private static final Duration HANGS = Duration.ofSeconds(5);

  private static final Logger log = LoggerFactory.getLogger(TrackFile.class);

  private final Path file;
  private final Path stopped;
  private final IntSupplier atEnd;
  private boolean closed;
  private volatile @Nullable Long writingSince;

  /** What the file for the time after this process says. */
  private int left = Integer.MAX_VALUE;

  /** What keepalived believes; what an earlier process told it is not known. */
  private int told = Integer.MAX_VALUE;

  private volatile @Nullable Warning warning;

  /**
   * @param atEnd what holds when this process has ended
   */
  public TrackFile(Path file, IntSupplier atEnd) {
    this.file = file.toAbsolutePath();
    this.stopped = this.file.resolveSibling(this.file.getFileName() + ".stopped");
    this.atEnd = atEnd;
  }

  /** What keepalived is told of a node that is not ready. */
  public static int notReady(NodeConfig.Gate gate) {
    return gate == NodeConfig.Gate.STRICT ? KEEP_AWAY : NOT_READY;
  }

  public @Nullable Warning warning() {
    Long since = writingSince;
    if (since != null && System.nanoTime() - since >= HANGS.toNanos()) {
      return WarningCatalogue.TRACK_FILE.with(
          "Writing the track file "
              + file
              + " has been blocked for more than "
              + HANGS.toSeconds()
              + " s, so keepalived sees an outdated value. Check the disk.");
    }
    return warning;
  }

  /** Replaces the file; after {@link #close} nothing. */
  public synchronized void write(int value) {
    if (!closed) {
      replace(value);
    }
  }

  /** Nothing of this process is true any more. */
  public synchronized void close() {
    replace(atEnd.getAsInt());
    closed = true;
  }

  private void replace(int value) {
    writingSince = System.nanoTime();
    try {
      Path directory = file.getParent();
      if (directory != null) {
        Files.createDirectories(directory);
      }
      int end = atEnd.getAsInt();
      if (!Files.exists(stopped) || left != end) {
        if (Files.isSymbolicLink(stopped) && Strangers.link(stopped).isEmpty()) {
          Files.writeString(stopped, end + "\n", StandardCharsets.US_ASCII);
        } else {
          NumberFile.replace(stopped, end);
        }
        left = end;
      }
      boolean created = !Files.exists(file);
      NumberFile.replace(file, value);
      told = value;
      if (created && warning != null) {
        // On a full disk, the block of the deleted file suffices to create it but not to replace
        // it.
        NumberFile.replace(file, value);
      }
      warning = null;
    } catch (IOException e) {
      boolean gone = told <= value || takenAway();
      String text =
          "The track file "
              + file
              + " cannot be written, so keepalived "
              + (gone
                  ? "does not see this member's readiness"
                  : "still sees an old value that overstates this member's readiness")
              + ". Cause: "
              + e;
      if (warning == null) {
        log.warn(text);
      }
      warning = WarningCatalogue.TRACK_FILE.with(text);
    } finally {
      writingSince = null;
    }
  }

  private boolean takenAway() {
    try {
      boolean unused = Files.deleteIfExists(file);
      told = NOT_READY;
      return true;
    } catch (IOException e) {
      log.debug("The outdated track file {} cannot be deleted.", file, e);
      return false;
    }
  }
}
