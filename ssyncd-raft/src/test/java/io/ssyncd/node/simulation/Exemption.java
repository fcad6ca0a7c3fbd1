package io.ssyncd.node.simulation;

/**
 * The documented limits under which a client with a committed session may get another server. Add
 * one only for a statement in the manual.
 */
public enum Exemption {
  /** failover.md, "After a boot": the proxy has started, and has not been restored yet. */
  PROXY_NOT_RESTORED,

  /** failover.md, "What is lost when": the client reaches a balancer before its session does. */
  SESSION_IN_TRANSIT,

  /**
   * failover.md, "Without a quorum": the balancer's daemon has been down or cut off since the
   * session was committed.
   */
  BALANCER_CUT_OFF,

  /**
   * failover.md, "What is lost when": two balancers have given the client different servers, and
   * have not agreed on one yet.
   */
  CLIENT_USED_BOTH_SIDES
}
