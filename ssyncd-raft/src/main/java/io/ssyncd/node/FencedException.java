package io.ssyncd.node;

/**
 * Thrown when a write to the local proxy or kernel is aborted midway because it is no longer
 * permitted. A leader's write is aborted when the member loses leadership. A follower's write
 * (standby sync) is aborted when the member stops being a follower, or when its Pound may be
 * receiving client traffic.
 */
public final class FencedException extends Exception {
  private static final long serialVersionUID = 1L;

  /**
   * @param message describes how far the write got before it was aborted
   */
  public FencedException(String message) {
    super(message);
  }
}
