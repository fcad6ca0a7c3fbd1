package io.ssyncd.node;

/**
 * Thrown when a write to the local proxy or kernel is aborted midway because it is no longer
 * permitted. Either the member lost leadership or, during standby sync, it stopped being a follower
 * or its Pound may be receiving traffic.
 */
public final class FencedException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates an exception whose message describes the progress of the aborted write. */
  public FencedException(String message) {
    super(message);
  }
}
