package io.ssyncd.source.iptables;

/**
 * Describes the address translation that the active rules of the IPv4 nat table perform. A rule is
 * active if packets can reach its chain.
 *
 * @param dnat whether a rule has the target DNAT
 * @param snat whether a rule has the target SNAT or MASQUERADE
 */
public record NatRules(boolean dnat, boolean snat) {
  static final NatRules NONE = new NatRules(/* dnat= */ false, /* snat= */ false);

  NatRules union(NatRules other) {
    return new NatRules(dnat || other.dnat, snat || other.snat);
  }
}
