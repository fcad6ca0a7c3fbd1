package io.ssyncd.log.atomix.disk;

import java.io.IOException;

/**
 * The disk had no space for an append. The log's entries are unchanged, and a retry is safe. Every
 * other failed write leaves the log in an unknown state.
 */
public final class DiskFullException extends IOException {
  private static final long serialVersionUID = 1L;

  DiskFullException(IOException cause) {
    super(cause.getMessage(), cause);
  }
}
