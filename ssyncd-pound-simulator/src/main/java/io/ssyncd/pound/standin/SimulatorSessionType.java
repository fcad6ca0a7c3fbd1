package io.ssyncd.pound.standin;

/**
 * Where a Pound service finds the session key in a request (the {@code Type} of its {@code Session}
 * block).
 */
public enum SimulatorSessionType {
  /**
   * The service has no {@code Session} block in pound.cfg, so it keeps no sticky sessions and none
   * need to expire.
   */
  NONE,
  IP,
  COOKIE,
  URL,
  PARM,
  BASIC,
  HEADER;

  public boolean requiresIdDirective() {
    return this == COOKIE || this == URL || this == HEADER;
  }
}
