package io.ssyncd.source.pair;

/**
 * Thrown if an import cannot continue, because this member is no longer the leader or is shutting
 * down.
 */
public final class ImportOverException extends Exception {
  private static final long serialVersionUID = 1L;

  ImportOverException() {
    super(
        "the import stopped because this member is no longer the leader or is shutting down; run"
            + " the import again on the leader");
  }
}
