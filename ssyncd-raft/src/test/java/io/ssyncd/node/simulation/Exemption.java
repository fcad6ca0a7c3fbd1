package io.ssyncd.node.simulation;

/**
 * The documented limits under which a client with a committed session may get another server, or a
 * change may be lost. Add one only for a statement in the manual.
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
  CLIENT_USED_BOTH_SIDES,

  /** failover.md, "What is lost when": the balancer failed before its change was committed. */
  CHANGE_NOT_COMMITTED,

  /**
   * haproxy.md, "Lift a ban": HAProxy restarted before the daemon could find a {@code clear table}.
   */
  CLEAR_HIDDEN_BY_RESTART,

  /** limitations.md: a daemon that starts without a base cannot tell what HAProxy has changed. */
  BASE_LOST,

  /** guarantees.md: without a quorum, a host restores only its own replica, which can be old. */
  REPLICA_OUTDATED,

  /** failover.md, "After a boot": a reload or a daemon's restart has hidden the proxy's start. */
  PROXY_START_UNKNOWN,

  /** readiness.md: the status accepts a stopped Pound that has never run on that standby. */
  PROXY_MAY_RUN_ONLY_ON_LEADER,

  /**
   * limitations.md: the members that ended an outage had all rebooted, and all their clocks had
   * changed meanwhile. The history ends at the first client that this affects.
   */
  NO_CORRECT_CLOCK_SURVIVED
}
