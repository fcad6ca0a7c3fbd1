package io.ssyncd.data;

import java.io.IOException;
import java.nio.file.FileSystemException;

/** A failed dataset operation. Its {@link FailureReason} determines how the caller reacts. */
public final class DatasetException extends IOException {
  private static final long serialVersionUID = 1;

  public enum FailureReason {
    /** The operation is not allowed, so retrying will not help. */
    REFUSED,
    FULL,
    /** A process is using the dataset. */
    BUSY,
    /** An incremental stream does not match the local base snapshot. */
    BASE_DIFFERS,
    /** Any other failure. */
    FAILED
  }

  private final FailureReason reason;

  /** Creates an exception whose message is shown to operators. */
  public DatasetException(FailureReason reason, String message) {
    super(message);
    this.reason = reason;
  }

  public static DatasetException refused(String message) {
    return new DatasetException(FailureReason.REFUSED, message);
  }

  /** Classifies any exception. Unrecognised exceptions count as {@link FailureReason#FAILED}. */
  public static FailureReason reasonOf(Exception failure) {
    if (failure instanceof FileSystemException fileError
        && "No space left on device".equals(fileError.getReason())) {
      return FailureReason.FULL;
    }
    return failure instanceof DatasetException known ? known.reason : FailureReason.FAILED;
  }
}
