package io.ssyncd.source.pair;

import java.io.IOException;

/** Thrown if a one-time import times out because the legacy master is unreachable. */
public final class MasterAbsentException extends IOException {
  private static final long serialVersionUID = 1L;

  MasterAbsentException(String message, Throwable cause) {
    super(message, cause);
  }
}
