package io.ssyncd.source.nft;

import java.net.InetAddress;
import java.util.Set;

/**
 * Summarises the active rules of one nftables table. A rule is active if its table is not dormant
 * and packets can reach its chain from a hook.
 *
 * @param usedMaps the maps and sets that active rules read or update, without family and table
 * @param hasIpv4DnatRule whether an active rule translates the destination of IPv4 packets
 * @param hasIpv6DnatRule whether an active rule translates the destination of IPv6 packets
 * @param backends the DNAT target addresses; empty if any of them is unknown
 * @param hasSnatRule whether an active rule translates the source address, as {@code masquerade}
 *     does
 * @param emptyDnatChains the chains of type nat at the prerouting hook that contain no rule
 */
public record NftTableRuleSummary(
    Set<String> usedMaps,
    boolean hasIpv4DnatRule,
    boolean hasIpv6DnatRule,
    Set<InetAddress> backends,
    boolean hasSnatRule,
    Set<String> emptyDnatChains) {

  public NftTableRuleSummary {
    usedMaps = Set.copyOf(usedMaps);
    backends = Set.copyOf(backends);
    emptyDnatChains = Set.copyOf(emptyDnatChains);
  }
}
