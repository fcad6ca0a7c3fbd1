package io.ssyncd.node.internal;

/**
 * Thrown when a snapshot file is intact but must not be restored into this cluster. The replicated
 * state is unchanged.
 */
public final class RestoreRefusedException extends Exception {
  private static final long serialVersionUID = 1L;

  public RestoreRefusedException(String message) {
    super(message);
  }
}
