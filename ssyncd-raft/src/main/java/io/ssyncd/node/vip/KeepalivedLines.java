package io.ssyncd.node.vip;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.vip.KeepalivedDump.Instance;
import io.ssyncd.node.vip.KeepalivedDump.VirtualAddress;
import io.ssyncd.node.vrrp.MasterMarker;
import java.util.List;
import java.util.Optional;

/**
 * Judges the lines of keepalived.conf that do the same harm with one VIP and in active-active mode.
 * Each finding names the line and the remedy, within the 255 bytes that members exchange.
 */
final class KeepalivedLines {
  private KeepalivedLines() {}

  static String subjectOf(Instance instance) {
    return "keepalived's instance " + instance.name();
  }

  /**
   * Returns why keepalived drops the instance's weighted scripts and gives its track files the
   * weight 0, or empty if it does not.
   */
  static Optional<String> findWhyWeightsAreIgnored(Instance instance, List<Instance> all) {
    for (Instance each : all) {
      if (each.priority() == KeepalivedDump.OWNER_PRIORITY && each.movesWith(instance)) {
        return Optional.of(
            subjectOf(each)
                + " has priority 255, so it ignores checks with a weight; set a priority from 100"
                + " to 154");
      }
    }
    return instance.inUnweightedGroup()
        ? Optional.of(
            subjectOf(instance)
                + " is in vrrp_sync_group "
                + instance.syncGroup()
                + ", so it ignores its own checks with a weight; add sync_group_tracking_weight to"
                + " the group")
        : Optional.empty();
  }

  /**
   * Without accept mode, keepalived drops packets to the VIP in the input hook. That stops a proxy,
   * but not a kernel farm, which forwards them.
   */
  static Readiness checkAcceptMode(
      Instance instance, VirtualAddress vip, List<ClientPorts> proxies) {
    boolean isProxied =
        !vip.ip().equals(MasterMarker.ADDRESS)
            && Lists.any(
                proxies,
                proxy ->
                    !proxy.whyUnknown().isEmpty()
                        || Lists.any(proxy.ranges(), range -> range.mayListenOn(vip.ip())));
    if (!instance.dropsPackets() || !isProxied) {
      return Readiness.READY;
    }
    return Readiness.unavailable(
        subjectOf(instance)
            + " drops all packets to the VIP "
            + vip.ip().getHostAddress()
            + (instance.strict()
                ? "; remove vrrp_strict or strict_mode, or add accept with VRRP version 3"
                : "; remove no_accept"));
  }

  /** No setting names the VIPs, so only instances whose scripts ask about ssyncd are judged. */
  static Readiness checkActiveActive(List<Instance> all, List<ClientPorts> proxies) {
    Readiness worst = Readiness.READY;
    for (Instance instance : all) {
      if (instance.requestsReady() || instance.checksMaintenanceFile()) {
        for (VirtualAddress vip : instance.addresses()) {
          worst = worst.worseOf(checkAcceptMode(instance, vip, proxies));
        }
        Optional<String> ignored = findWhyWeightsAreIgnored(instance, all);
        if (ignored.isPresent() && !instance.requestsReady()) {
          worst = worst.worseOf(Readiness.notReady(ignored.get()));
        }
      }
    }
    return worst;
  }
}
