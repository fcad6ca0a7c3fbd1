package io.ssyncd.node.vip;

import io.ssyncd.node.Warning;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.VipWarning;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes keepalived's track file, which holds a number that keepalived adds to this host's VRRP
 * priority.
 *
 * <p>The file is replaced by rename, because keepalived reads an empty file as 0. The file is also
 * rewritten periodically, because the {@code overwrite} option of keepalived 2.2.7 resets it at
 * every start. If a lower value cannot be written, for example on a full disk, the file is deleted.
 * keepalived then reads 0 instead of an outdated 100.
 *
 * <p>Writes may block, so they must not run on the node's event loop thread. Thread-safe.
 */
public final class TrackFile {
  /** The track value of a leader that has a quorum and has restored all records. */
  public static final int READY = 100;

  /** The track value that takes a VIP that serves no clients from any holder but a ready leader. */
  public static final int OUTBIDDING = 62;

  /** The track value of a member that can serve clients, but may lack some sticky sessions. */
  public static final int DEGRADED = 50;

  /**
   * The track value that is high enough to take a VIP that no host holds, but too low to preempt a
   * member that is serving clients.
   */
  public static final int STANDING_BY = 25;

  /**
   * The track value of a VIP holder whose daemon does not work. A leader with current sessions
   * preempts it, but a standby does not.
   */
  public static final int HOLDER_WITHOUT_DAEMON = 12;

  /** The track value of a member that should not get the VIP, such as a follower. */
  public static final int NOT_READY = 0;

  /**
   * The track value of a member that could serve clients, but is a worse failover target than
   * another member. The other member would lose fewer sessions or take over sooner.
   */
  public static final int BEHIND = -25;

  /** The track value of a host without a working daemon that may take a free VIP. */
  public static final int LAST_RESORT = -37;

  /**
   * The track value of a member that would leave at least some clients unserved. The value ranks
   * the member below all ordinary followers.
   */
  public static final int CANNOT_SERVE_ALL = -50;

  /** The track value that puts keepalived into FAULT, so that this host never holds the VIP. */
  public static final int FORCE_FAULT = -254;

  /**
   * A write that takes longer than this raises a warning, because keepalived then sees an outdated
   * value.
   */
  private static final Duration WRITE_HANG_THRESHOLD = Duration.ofSeconds(5);

  private static final Logger log = LoggerFactory.getLogger(TrackFile.class);

  private final MemberRuntime runtime;
  private final KeepalivedFiles files;
  private final Path file;
  private final Path stoppedFile;
  private final IntSupplier valueAfterExit;
  private boolean closed;
  private volatile @Nullable Long writingSince;

  /**
   * The number last written to the track file's companion file, whose name ends in {@code
   * .stopped}. The companion file holds the VRRP priority adjustment that applies after the daemon
   * exits.
   */
  private int stoppedFileValue = Integer.MAX_VALUE;

  /**
   * The number last written to keepalived's track file. It starts at the maximum, because an
   * earlier ssyncd process may have left any value in the file.
   */
  private int lastWrittenValue = Integer.MAX_VALUE;

  private volatile @Nullable Warning warning;

  /**
   * @param valueAfterExit supplies the track value that applies after the daemon has exited
   */
  TrackFile(MemberRuntime runtime, KeepalivedFiles files, Path file, IntSupplier valueAfterExit) {
    this.runtime = runtime;
    this.files = files;
    this.file = file.toAbsolutePath();
    this.stoppedFile = this.file.resolveSibling(this.file.getFileName() + ".stopped");
    this.valueAfterExit = valueAfterExit;
  }

  /**
   * Returns the value that bridges the time from the daemon's exit to the next run of the {@link
   * Guard}. A host that is not in FAULT stays out of it, because it may be taking the VIP at this
   * moment.
   *
   * @param value the daemon's last value
   */
  public static int valueForGuard(int value, boolean holdsVip) {
    return value == FORCE_FAULT ? FORCE_FAULT : holdsVip ? HOLDER_WITHOUT_DAEMON : LAST_RESORT;
  }

  /**
   * Translates a value for a keepalived that tracks the file with weight 0, as it does in a plain
   * sync group. Every value except 0 then causes FAULT, so {@link #READY} would take the site down.
   */
  static int valueWithoutWeight(int value) {
    return value <= CANNOT_SERVE_ALL ? FORCE_FAULT : 0;
  }

  public @Nullable Warning warning() {
    Long since = writingSince;
    if (since != null && runtime.nanoTime() - since >= WRITE_HANG_THRESHOLD.toNanos()) {
      return VipWarning.TRACK_FILE.createWarning(
          "Writing the track file "
              + file
              + " has been blocked for more than "
              + WRITE_HANG_THRESHOLD.toSeconds()
              + " s, so keepalived sees an outdated value. Check the disk.");
    }
    return warning;
  }

  /** Records that another program may have written both files. */
  synchronized void forgetWrittenValues() {
    stoppedFileValue = Integer.MAX_VALUE;
    lastWrittenValue = Integer.MAX_VALUE;
  }

  /** Writes a new value to the track file. Does nothing after {@link #close}. */
  public synchronized void write(int value) {
    if (!closed) {
      writeValueOrWarn(value);
    }
  }

  /**
   * Writes the track file one last time, with the value that {@link #valueAfterExit} supplies.
   * keepalived uses that value once ssyncd has exited. Later writes are ignored.
   */
  public synchronized void close() {
    writeValueOrWarn(valueAfterExit.getAsInt());
    closed = true;
  }

  private void writeValueOrWarn(int value) {
    writingSince = runtime.nanoTime();
    try {
      files.createDirectoryOf(file);
      int exitValue = valueAfterExit.getAsInt();
      if (!files.exists(stoppedFile) || stoppedFileValue != exitValue) {
        files.replaceOrWriteThroughLink(stoppedFile, exitValue);
        stoppedFileValue = exitValue;
      }
      boolean created = !files.exists(file);
      files.replace(file, value);
      lastWrittenValue = value;
      if (created && warning != null) {
        // Write the file a second time before clearing the warning about a failed write. The first
        // write only re-created the deleted file, which can succeed even on a full disk by reusing
        // the freed block. Replacing an existing file needs a second block, so success shows that
        // the disk has free space again.
        files.replace(file, value);
      }
      warning = null;
    } catch (IOException e) {
      boolean gone = lastWrittenValue <= value || tryDeleteOutdatedFile();
      warning =
          VipWarning.TRACK_FILE.createWarning(
              "The track file "
                  + file
                  + " cannot be written, so keepalived "
                  + (gone
                      ? "does not see this member's readiness"
                      : "still sees an old value that overstates this member's readiness")
                  + ". Cause: "
                  + e);
    } finally {
      writingSince = null;
    }
  }

  private boolean tryDeleteOutdatedFile() {
    try {
      files.delete(file);
      lastWrittenValue = NOT_READY;
      return true;
    } catch (IOException e) {
      log.debug("The outdated track file {} cannot be deleted.", file, e);
      return false;
    }
  }
}
