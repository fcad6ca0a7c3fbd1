package io.ssyncd.source.pound;

import io.ssyncd.node.Warning;
import java.io.IOException;

/**
 * Thrown if there is no connection to Pound. Carries the code of the corresponding status warning.
 */
public final class LinkException extends IOException {
  private static final long serialVersionUID = 1L;

  private final String code;

  LinkException(String code, String message) {
    super(message);
    this.code = code;
  }

  LinkException(String code, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  /** Returns the status warning to show while the problem lasts. */
  public Warning warning() {
    return new Warning(code, String.valueOf(getMessage()));
  }
}
