package io.ssyncd.sink.recent;

import io.ssyncd.sink.readiness.IpForwardingSettings;
import io.ssyncd.source.iptables.NatRules;
import io.ssyncd.source.iptables.NatRulesReader;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects whether this host has IP forwarding and NAT rules, which a farm that uses xt_recent may
 * need. One host alone cannot tell whether their absence is a fault. For example, a farm that
 * routes by firewall mark needs no NAT rules. Members therefore compare their results, to find a
 * host that lacks a feature that the others have. Not thread-safe.
 */
final class IpForwardingAndNatCheck implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(IpForwardingAndNatCheck.class);

  private final IpForwardingSettings forwarding;
  private final NatRulesReader nat = new NatRulesReader();
  private boolean unreadable;

  IpForwardingAndNatCheck(IpForwardingSettings forwarding) {
    this.forwarding = forwarding;
  }

  /**
   * Returns whether this host has each of three features: IPv4 forwarding, a DNAT rule, and an SNAT
   * or MASQUERADE rule. The map's keys describe the features. Members compare their maps to find a
   * feature that one host lacks; see {@link io.ssyncd.node.Endpoint#optionalHostFeatures}.
   */
  Map<String, Boolean> detectRoutingFeatures() throws IOException {
    Map<String, Boolean> parts = new HashMap<>();
    parts.put(
        "IPv4 forwarding (net.ipv4.ip_forward)",
        forwarding.isForwardingEnabledOnAnyInterface(IpForwardingSettings.IpVersion.IPV4));
    try {
      NatRules rules = nat.read();
      parts.put("an active DNAT rule in iptables", rules.dnat());
      parts.put("an active MASQUERADE or SNAT rule in iptables", rules.snat());
      unreadable = false;
    } catch (IOException e) {
      // Unreadable iptables rules cause only a warning, and the member stays ready, because a host
      // can forward traffic without giving ssyncd access to them.
      if (!unreadable) {
        log.warn(
            "The iptables rules cannot be read, so ssyncd cannot detect missing NAT rules: {}",
            e.toString());
      }
      unreadable = true;
    }
    return Map.copyOf(parts);
  }

  @Override
  public void close() {
    nat.close();
  }
}
