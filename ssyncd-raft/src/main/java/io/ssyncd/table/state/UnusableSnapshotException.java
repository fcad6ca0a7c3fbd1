package io.ssyncd.table.state;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Thrown if data is not a readable snapshot or backup. The message gives the problem and the byte
 * offset.
 */
public final class UnusableSnapshotException extends IOException {
  private static final long serialVersionUID = 1L;

  UnusableSnapshotException(String message, @Nullable Exception cause) {
    super(message, cause);
  }
}
