package io.ssyncd.data;

import java.io.IOException;
import java.nio.file.FileSystemException;

/** A failure whose kind decides what is done next. */
public final class DataException extends IOException {
  private static final long serialVersionUID = 1;

  /** The kinds. */
  public enum Reason {
    /** It would be wrong to do; trying again is of no use. */
    REFUSED,
    /** No space is left. */
    FULL,
    /** A program has the set in use. */
    BUSY,
    /** A difference does not fit what is here. */
    BASE_DIFFERS,
    /** Any other. */
    FAILED
  }

  private final Reason reason;

  /** With words for an operator. */
  public DataException(Reason reason, String message) {
    super(message);
    this.reason = reason;
  }

  /** One of {@link Reason#REFUSED}. */
  public static DataException refused(String message) {
    return new DataException(Reason.REFUSED, message);
  }

  /** The kind of any failure. */
  public static Reason reasonOf(Exception failure) {
    if (failure instanceof FileSystemException ours
        && "No space left on device".equals(ours.getReason())) {
      return Reason.FULL;
    }
    return failure instanceof DataException known ? known.reason : Reason.FAILED;
  }
}
