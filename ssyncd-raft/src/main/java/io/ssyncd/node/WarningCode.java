package io.ssyncd.node;

import java.util.Locale;

/**
 * The codes of the warnings that a member raises; sources and sinks define their own. The codes are
 * stable for scripts, and docs/reference/warnings.md lists the remedies.
 */
public enum WarningCode {
  /** The cluster has only two voters, so nothing can be committed if one fails. */
  TWO_NODES,
  /** A majority of the voting members is not reachable. */
  NO_QUORUM,
  /** This member has not been added to the cluster yet, or was removed. */
  NOT_A_MEMBER,
  /** The cluster's membership differs from this member's configuration file. */
  MEMBERS_DIFFER,
  /** A member does not respond. */
  MEMBER_UNREACHABLE,
  /** A member has applied far fewer log entries than the cluster has committed. */
  LAG,
  /** The members' replicated states have different checksums at the same log index. */
  DIGEST_DIFFERS,
  /** A snapshot restore is still running or was interrupted. */
  RESTORE_UNFINISHED,
  /** A member's clock differs from this node's. */
  CLOCK_OFFSET,
  /** A record limit of the replicated state is reached, so new records are not replicated. */
  TABLE_FULL,
  /** Changes were not replicated because they were too large for a log entry. */
  UNFIT_CHANGES,
  /** Replication of a farm or record kind cannot be started on this host. */
  FEED_REFUSED,
  /** More farms and record kinds are started than one member supports. */
  TOO_MANY_FEEDS,
  /** A write to the proxy or the kernel failed and will be retried. */
  SINK_FAILED,
  /** A write to the proxy or the kernel restored only some of the records. */
  SINK_PARTIAL,
  /** The cluster holds records that this member would not restore after a failover. */
  NOT_WRITTEN,
  /** Members' configurations of a farm differ. */
  CONFIGURATION_DIFFERS,
  /** An operator has put a member into maintenance mode. */
  OUT_OF_SERVICE,
  /** A member's Pound or kernel would reject the replicated records after a failover. */
  MEMBER_UNPREPARED,
  /** This member is the leader but does not hold the VIP. */
  VIP_ELSEWHERE,
  /** More than one host holds the VIP. */
  VIP_TWICE,
  /**
   * The VIP's location is unknown: this host's addresses cannot be read, or keepalived has not
   * reported a state yet.
   */
  VIP_UNKNOWN,
  /**
   * keepalived refuses to assign the VIP to a member's host, whatever value ssyncd writes to
   * keepalived's track file.
   */
  VIP_REFUSED,
  /** The VIP keeps moving to and from this host. */
  VIP_FLAPS,
  /** keepalived's notify FIFO cannot be read. */
  NOTIFY_FIFO,
  /** This member served clients without a quorum and has sessions that are not replicated. */
  SERVED_ALONE,
  /** Clients are creating sessions in a follower's proxy. */
  FOLLOWER_TRAFFIC,
  /**
   * Replicated records are not being written to this follower's proxy or kernel, or have been
   * written only in part.
   */
  NOT_KEPT_CURRENT,
  /** A witness is the leader, and no balancer is reachable to take over. */
  WITNESS_LEADS,
  /**
   * The leader is "deaf" to one of its Pound proxies: that proxy does not report its session
   * changes, so they cannot be replicated.
   */
  DEAF_LEADS,
  /** keepalived's track file cannot be written. */
  TRACK_FILE,
  /** Records that an operator cleared could not be removed from this host's kernel. */
  CLEAR_FAILED,
  /**
   * A new leader did not restore all records before the promotion deadline, and serves with those
   * it has.
   */
  PROMOTION_LATE,
  /** The data directory was removed or replaced while the daemon was running. */
  DATA_DIRECTORY_GONE,
  /** Untrusted local users can modify a file that the daemon executes or relies on. */
  OTHERS_CAN_CHANGE,
  /** The Raft log has stopped after a fatal error. */
  HALTED;

  /** Returns the code in lower case with hyphens, such as {@code no-quorum}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /**
   * Creates a warning with this code and the given text.
   *
   * @param text the problem and its remedy
   */
  public Warning with(String text) {
    return new Warning(word(), text);
  }
}
