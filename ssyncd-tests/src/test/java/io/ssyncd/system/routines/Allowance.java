package io.ssyncd.system.routines;

/**
 * The only ways in which the site with ssyncd may differ from the plain site. Each is a statement
 * of a guide, and takes the expected responses from the plain site. None applies to servers and
 * maps in {@link Way#OWN_SOCKETS}.
 */
enum Allowance {
  /** After commands to the cluster socket, a reload with unchanged files spares the plain site. */
  SURVIVES_RELOAD("haproxy-runtime.md", "When an override ends"),

  /**
   * A balancer whose daemon is down or cut off misses commands to the cluster socket. Until it has
   * returned, it may respond as the plain site has at any time since.
   */
  APPLIES_ON_RETURN("haproxy-runtime.md", "Operate"),

  /** A new process applies the override of a DNS slot only after the slot has its address. */
  SLOT_FOLLOWS_DNS("haproxy-runtime.md", "Limits"),

  /**
   * Stick tables replicate asynchronously. Between two checkpoints, a balancer may give a response
   * that a plain balancer has given since the first of them.
   */
  ENTRY_IN_TRANSIT("haproxy.md", "Operate"),

  /** After a client has used up its quota on one balancer, all must respond as that one does. */
  QUOTA_IS_SUMMED("active-active.md", "Rate limits"),

  /**
   * An unban through HAProxy's own sockets is sent again if a daemon was down or cut off while it
   * ran. For active-standby, see "Lift a ban" in haproxy.md.
   */
  BAN_RESTORED_IN_DOUBT("active-active.md", "Sticky entries"),

  /** A standby, which has no clients, may restore a ban until the leader's unban is replicated. */
  STANDBY_RESTORES_BAN("haproxy.md", "Lift a ban");

  /** A file in docs/guides. */
  final String guide;

  final String section;

  Allowance(String guide, String section) {
    this.guide = guide;
    this.section = section;
  }
}
