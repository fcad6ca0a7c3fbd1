package io.ssyncd.directories.index;

import java.sql.SQLException;

/**
 * A failure of the index. It is unchecked so that it stops the directory, whereas an IOException
 * concerns only one entry or one peer.
 */
public final class IndexException extends RuntimeException {
  private static final long serialVersionUID = 1;
  private static final int SQLITE_CORRUPT = 11;
  private static final int SQLITE_NOTADB = 26;

  IndexException(Exception cause) {
    super("the index cannot be used: " + cause.getMessage(), cause);
  }

  /** Returns whether the index is damaged, so that it must be rebuilt. */
  public boolean isCorruption() {
    return !(getCause() instanceof SQLException sql)
        || sql.getErrorCode() == SQLITE_CORRUPT
        || sql.getErrorCode() == SQLITE_NOTADB;
  }
}
