package io.ssyncd.system;

/**
 * Farm layouts for the system tests, in the syntax of {@link io.ssyncd.pound.standin.Farm#ofSpec}.
 */
public final class Farms {
  /**
   * Two listeners, the first with two services and the second with one. Sessions expire after ten
   * minutes.
   */
  public static final String THREE_SERVICES = "2x600,3x600/2x600";

  /** One listener with one service of two backends. */
  public static final String ONE_SERVICE = "2x600";

  /**
   * Two services with a session TTL of one day, so that expiry cannot explain a missing session.
   */
  public static final String LONG_TTL = "2x86400,3x86400";

  private Farms() {}
}
