package io.ssyncd.source.pair;

/** The way into the log has closed: this node does not lead any more, or is being stopped. */
public final class ImportOverException extends Exception {
  private static final long serialVersionUID = 1L;

  ImportOverException() {
    super(
        "the import stopped because this member is no longer the leader or is shutting down; run"
            + " the import again on the leader");
  }
}
