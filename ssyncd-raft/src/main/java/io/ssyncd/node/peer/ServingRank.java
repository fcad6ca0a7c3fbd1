package io.ssyncd.node.peer;

/**
 * How well a balancer would serve clients, from worst to best. A balancer should receive no clients
 * while another one has a higher rank. The example's {@code ssyncd-wait.lua} makes that comparison
 * inside HAProxy, so that it also works without a daemon.
 */
public enum ServingRank {
  /**
   * It is a witness or in maintenance mode, has a fault that another balancer is free of, or lacks
   * the state that another balancer is known to have.
   */
  UNFIT(1),
  /** It has never received the cluster's state, or was removed from the cluster. */
  EMPTY(2),
  /** It has the state, but its proxy does not receive the cluster's updates. */
  STALE(3),
  /** Its proxy has the state, and receives the cluster's updates. */
  CURRENT(4);

  private final int number;

  ServingRank(int number) {
    this.number = number;
  }

  /** Returns the value of the HTTP header {@code ssyncd-rank}. */
  public int number() {
    return number;
  }
}
