package io.ssyncd.files;

/**
 * Thrown when a file set's contents are rejected, for example because the check command failed, a
 * limit was exceeded, or a path escapes the directory. The message is meant for operators.
 */
public final class FileSetRefusedException extends Exception {
  private static final long serialVersionUID = 1;

  private final RefusalReason reason;

  /** The category of the rejection, which is also used in metric names. */
  public enum RefusalReason {
    /** The set's {@code check} command failed. */
    CHECK,
    /** The set's {@code reload} command failed. */
    RELOAD,
    /** The files exceed a bound: a size limit of file sets, or the free disk space. */
    BOUND,
    /**
     * The directory has a forbidden entry, such as a device, or a path or link that points outside
     * the set.
     */
    UNSAFE,
    /** A file's owner or group does not exist on this host. */
    OWNER,
    /**
     * The directory is missing, or has shrunk by losing more than half of its previous files. The
     * path may be wrong, or the disk may not be mounted.
     */
    SHRUNK,
    /** A file is still being written. */
    BUSY,
    /**
     * Another version was published first, or this host has not installed the current version yet.
     */
    CONFLICT
  }

  public FileSetRefusedException(RefusalReason reason, String text) {
    super(text);
    this.reason = reason;
  }

  public RefusalReason reason() {
    return reason;
  }
}
