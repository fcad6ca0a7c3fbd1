package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.table.HaproxyConfig;

/** The only rules in which the two values of {@code haproxy.mode} differ. */
public enum Mode {
  /** One balancer serves, so its HAProxy knows best. */
  ACTIVE_STANDBY,

  /** All balancers serve, so none of them prevails. */
  ACTIVE_ACTIVE;

  public static Mode of(HaproxyConfig config) {
    return config.activeActive() ? ACTIVE_ACTIVE : ACTIVE_STANDBY;
  }

  /**
   * Returns whether a conflict goes to the server that the client has used last. Otherwise the
   * first assignment wins, because the client would alternate between the balancers' servers.
   */
  public boolean prefersLaterUse() {
    return this == ACTIVE_STANDBY;
  }

  /**
   * Returns whether the leader may propose a deletion for a loss in its own HAProxy. Every other
   * loss needs the confirmation of all balancers.
   */
  public boolean letsLeaderConfirmLosses() {
    return this == ACTIVE_STANDBY;
  }
}
