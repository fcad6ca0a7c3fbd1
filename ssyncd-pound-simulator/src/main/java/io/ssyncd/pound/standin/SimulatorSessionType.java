package io.ssyncd.pound.standin;

/**
 * Where a Pound service finds the session key in a request (the {@code Type} of its {@code Session}
 * block).
 */
public enum SimulatorSessionType {
  /** The service has no {@code Session} block, so it keeps no sessions and expiry skips it. */
  NONE,
  IP,
  COOKIE,
  URL,
  PARM,
  BASIC,
  HEADER;

  /**
   * Returns whether a pound.cfg {@code Session} block of this type requires an {@code ID}
   * directive.
   */
  public boolean needsId() {
    return this == COOKIE || this == URL || this == HEADER;
  }
}
