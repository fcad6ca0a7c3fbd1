package io.ssyncd.node.policy;

import static io.ssyncd.node.policy.SimulatedMember.NEVER;

import java.util.Arrays;

/**
 * What must hold whatever the daemons do, if every balancer runs the guard. The checks look only at
 * the hosts and the VIP, not at track values. A violation is an AssertionError.
 */
final class FailOpenInvariants {
  /** The guard notices any change within this time: the heartbeat's limit, and one request. */
  private static final long REACTION_TIME = 3_000;

  /** Allows for a strict gate that opens after twice the deadline. */
  private static final long MAX_OUTAGE = 25_000;

  /** Allows for a hung daemon's heartbeat, keepalived's check of the proxy, and the guard's bid. */
  private static final long MAX_OUTAGE_WITHOUT_DAEMON = 10_000;

  /** A VIP that moves through FAULT is on no host for 3.6 advertisement intervals. */
  private static final long MAX_GAP = 500;

  private final SimulatedCluster cluster;

  // For each host, the last time at which the condition held.
  private final long[] daemonWorked;
  private final long[] inService;
  private final long[] vipWasSilent;

  /**
   * For each standby, the last time at which it was off, or the VIP had responded for the reaction
   * time.
   */
  private final long[] vipResponded;

  /** Each boot starts a new guard, which has not seen the VIP's earlier responses. */
  private final SimulatedGuard[] guards;

  private long lastServed;
  private long lastExcused;
  private long takenAt;
  private long releasedAt = NEVER;

  FailOpenInvariants(SimulatedCluster cluster, int size) {
    this.cluster = cluster;
    this.daemonWorked = new long[size];
    this.inService = new long[size];
    this.vipWasSilent = new long[size];
    this.vipResponded = new long[size];
    this.guards = new SimulatedGuard[size];
  }

  boolean apply() {
    for (SimulatedMember member : cluster.members) {
      if (member.guard == null && !member.settings.witness()) {
        return false;
      }
    }
    return cluster.keepalived.preempts;
  }

  /** A new fault can interrupt the recovery from the previous one. */
  void onEvent() {
    lastServed = cluster.now;
    releasedAt = NEVER;
  }

  void afterStep() {
    if (!apply()) {
      return;
    }
    long now = cluster.now;
    int holders = 0;
    boolean served = false;
    boolean possible = false;
    boolean possibleWithoutDaemon = false;
    for (SimulatedMember host : cluster.members) {
      int i = host.index;
      boolean holds = cluster.keepalived.holdsVip(host);
      holders += holds ? 1 : 0;
      served |= holds && canServe(host);
      // Of two hosts that lack different farms, neither is better.
      possible |= canServe(host) && host.proxyDownSince == NEVER;
      daemonWorked[i] = host.isActive() ? Math.min(now, host.daemon.stalledSince) : daemonWorked[i];
      possibleWithoutDaemon |= canServe(host) && now - daemonWorked[i] > REACTION_TIME;
      inService[i] = host.maintenance ? inService[i] : now;
      boolean booted = guards[i] != host.guard;
      guards[i] = host.guard;
      if (holds || booted || !cluster.keepalived.vipRespondsTo(host)) {
        vipWasSilent[i] = now;
      }
      if (holds) {
        vipResponded[i] = -NEVER;
      } else if (!host.powered || now - vipWasSilent[i] > REACTION_TIME) {
        vipResponded[i] = now;
      }
      require(
          !holds || now - inService[i] <= REACTION_TIME,
          "A host in maintenance mode holds the VIP.");
    }
    if ((served && holders == 1) || !possible || isPartitioned()) {
      lastServed = now;
    }
    lastExcused = served || !possibleWithoutDaemon ? now : Math.max(lastExcused, lastServed);
    require(
        now - lastExcused <= MAX_OUTAGE_WITHOUT_DAEMON,
        "The VIP is not served, although a host without a daemon has a working proxy.");
    releasedAt = holders > 0 ? NEVER : releasedAt;
    require(
        now - lastServed <= MAX_OUTAGE, "The VIP is not on exactly one host with a working proxy.");
    require(
        now - releasedAt <= MAX_GAP,
        "A working holder has released the VIP, but no host takes it.");
  }

  void beforeVipIsTaken(SimulatedMember taker) {
    takenAt = cluster.now;
    require(
        !apply()
            || cluster.now - daemonWorked[taker.index] <= REACTION_TIME
            || cluster.now - vipResponded[taker.index] >= SimulatedGuard.GRACE_PERIOD,
        "A standby without a daemon takes the VIP from a working holder, or within the grace"
            + " period.");
  }

  void onVipReleased(SimulatedMember holder) {
    // A daemon that has not yet polled for a VIP that has just arrived can still close its gate.
    boolean noticed = cluster.now - takenAt > cluster.vipPollInterval + 100;
    if (noticed && canServe(holder) && !holder.hasOutage() && !isPartitioned()) {
      releasedAt = cluster.now;
    }
  }

  private boolean isPartitioned() {
    return Arrays.stream(cluster.segment).anyMatch(segment -> segment != cluster.segment[0]);
  }

  private static boolean canServe(SimulatedMember host) {
    return host.powered && !host.settings.witness() && !host.maintenance && host.servesWeb();
  }

  private static void require(boolean condition, String violation) {
    if (!condition) {
      throw new AssertionError(violation);
    }
  }
}
