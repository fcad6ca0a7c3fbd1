package io.ssyncd.node.simulation;

import io.ssyncd.node.vip.TrackFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Models VRRP version 3 (RFC 5798) with the weights of the examples in deploy/keepalived. The first
 * host has the highest configured priority.
 */
final class KeepalivedModel {
  private static final int FAULT = 0;
  private static final long ADVERT_NANOS = Duration.ofMillis(30).toNanos();

  /** Two runs of the check of the proxy, two seconds apart. */
  private static final long PROXY_CHECK_NANOS = Duration.ofSeconds(3).toNanos();

  private final Site site;
  private final int[] priority;

  /** When each backup becomes the master unless it hears a better one; 0 while it does. */
  private final long[] takeoverAtNanos;

  long lastMoveNanos;

  KeepalivedModel(Site site) {
    this.site = site;
    this.priority = new int[site.hosts.size()];
    this.takeoverAtNanos = new long[site.hosts.size()];
  }

  List<Host> holders() {
    List<Host> holders = new ArrayList<>();
    for (Host host : site.hosts) {
      if (host.holdsVip) {
        holders.add(host);
      }
    }
    return holders;
  }

  void tick() {
    for (Host host : site.hosts) {
      priority[host.index] = effectivePriority(host);
    }
    Host first = null;
    for (Host host : site.hosts) {
      int i = host.index;
      if (priority[i] == FAULT || hearsBetterMaster(host)) {
        takeoverAtNanos[i] = 0;
        setHolder(host, false);
      } else if (!host.holdsVip && takeoverAtNanos[i] == 0) {
        takeoverAtNanos[i] = site.nanos() + 3 * ADVERT_NANOS;
      } else if (!host.holdsVip
          && site.nanos() >= takeoverAtNanos[i]
          && (first == null || priority[i] > priority[first.index])) {
        // The skew time lets the highest priority advertise first.
        first = host;
      }
    }
    if (first != null) {
      setHolder(first, true);
    }
  }

  private void setHolder(Host host, boolean holds) {
    if (host.holdsVip != holds) {
      host.holdsVip = holds;
      lastMoveNanos = site.nanos();
      site.trace(host.name, holds ? "takes the VIP" : "releases the VIP");
    }
  }

  private boolean hearsBetterMaster(Host host) {
    for (Host other : site.hosts) {
      int difference = priority[other.index] - priority[host.index];
      // A backup does not preempt its equal. Of two equal masters, the higher address wins.
      if (other.holdsVip
          && !other.equals(host)
          && priority[other.index] != FAULT
          && site.sharesSegment(host, other)
          && (difference > 0
              || (difference == 0 && (!host.holdsVip || other.index < host.index)))) {
        return true;
      }
    }
    return false;
  }

  private int effectivePriority(Host host) {
    if (!host.powered || host.witness || host.trackValue == TrackFile.FORCE_FAULT) {
      return FAULT;
    }
    boolean proxyFails =
        !host.proxyRuns && site.nanos() - host.proxyChangedNanos >= PROXY_CHECK_NANOS;
    return proxyFails ? 1 : 103 - host.index + host.trackValue;
  }
}
