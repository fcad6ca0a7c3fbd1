package io.ssyncd.files;

import java.io.IOException;

/**
 * Thrown when the service is not reloaded because the directory has local edits that have not
 * passed the check command.
 */
public final class ReloadBlockedByLocalEditsException extends IOException {
  private static final long serialVersionUID = 1;

  private final boolean busy;

  public ReloadBlockedByLocalEditsException(FileSetRefusedException cause) {
    super(
        "the unpublished edits on this member prevent the service from being reloaded: "
            + cause.getMessage(),
        cause);
    this.busy = cause.reason() == FileSetRefusedException.RefusalReason.BUSY;
  }

  /** Returns whether a file was still being written, so that the check could not run. */
  public boolean isFileStillBeingWritten() {
    return busy;
  }
}
