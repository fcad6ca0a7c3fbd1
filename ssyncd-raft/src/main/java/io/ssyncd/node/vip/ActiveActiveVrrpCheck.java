package io.ssyncd.node.vip;

import io.ssyncd.node.vip.KeepalivedDump.Instance;
import io.ssyncd.node.vip.KeepalivedDump.VirtualAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Runs one {@link VrrpCheck} for each instance, because each has its own holder. No setting names
 * the VIPs, so an instance counts only if another member has it too. Not thread-safe.
 */
final class ActiveActiveVrrpCheck {
  private static final int MAX_INSTANCES = 16;

  private final Map<String, VrrpCheck> checks = new HashMap<>();

  VrrpReport poll(
      List<VrrpAdvertisement> arrived,
      boolean overflowed,
      List<Instance> instances,
      List<HostInterface> host,
      KeepalivedAgreement members,
      String self) {
    Map<String, Boolean> held = new TreeMap<>();
    List<VrrpReport> reports = new ArrayList<>();
    for (Instance instance : instances.stream().limit(MAX_INSTANCES).toList()) {
      // All hosts may have the same address on lo, for anycast or direct server return.
      VirtualAddress vip =
          instance.addresses().stream()
              .filter(each -> !each.device().equals("lo") && !each.ip().isLinkLocalAddress())
              .min(Comparator.comparing(each -> each.ip().getHostAddress()))
              .orElse(null);
      if (vip == null) {
        continue;
      }
      String key = instance.routerId() + " " + vip.ip().getHostAddress();
      held.put(
          key,
          host.stream()
              .filter(each -> each.name().equals(vip.device()))
              .flatMap(each -> each.addresses().stream())
              .anyMatch(each -> each.ip().equals(vip.ip())));
      if (members.members().stream()
          .anyMatch(each -> !each.name().equals(self) && each.instances().containsKey(key))) {
        var cluster =
            members.clusterSeenBy(self, each -> each.instances().getOrDefault(key, false));
        VrrpCheck check =
            checks.computeIfAbsent(
                key, unused -> new VrrpCheck(List.of(), /* keepalivedMovesVip= */ true));
        reports.add(check.poll(arrived, overflowed, List.of(instance), cluster));
      }
    }
    checks.keySet().retainAll(held.keySet());
    return new VrrpReport(
        "",
        first(reports, VrrpReport::missing),
        instances.size() > MAX_INSTANCES
            ? "keepalived has more than " + MAX_INSTANCES + " instances"
            : first(reports, VrrpReport::uncheckedReason),
        first(reports, VrrpReport::foreignRouter),
        reports.stream().flatMap(each -> each.sources().stream()).distinct().toList(),
        held);
  }

  private static String first(List<VrrpReport> reports, Function<VrrpReport, String> text) {
    return reports.stream().map(text).filter(each -> !each.isEmpty()).findFirst().orElse("");
  }
}
