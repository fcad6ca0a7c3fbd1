package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.NetworkNamespace;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class NftTableRuleSummaryTest {
  @Test
  void ignoresUnreachableChainsAndDormantTables() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    try (NetworkNamespace host = NetworkNamespace.create();
        NftMaps netlink = host.callInNamespace(NetlinkNftMaps::new);
        NftMaps program = new CommandLineNftMaps(List.of("ip", "netns", "exec", host.name()))) {
      host.run(
          "nft",
          """
          table inet shop {
            map used { type ipv4_addr : mark; timeout 1m; }
            map unused { type ipv4_addr : mark; timeout 1m; }
            chain orphan { update @unused { ip saddr : 1 }; }
            chain farm { update @used { ip saddr : 1 } comment "not goto orphan"; }
            chain in { type filter hook prerouting priority 0; ct status dnat accept; goto farm; }
            chain six { type nat hook prerouting priority 0; dnat ip6 to 2001:db8::1; }
            chain empty { type nat hook prerouting priority 1; }
            chain out { type nat hook postrouting priority 0; masquerade; }
          }
          table inet other {
            chain orphan { type nat hook prerouting priority 0; dnat ip to 10.0.0.1; }
          }
          """);
      for (NftMaps maps : List.of(netlink, program)) {
        Set<InetAddress> backends =
            maps == netlink ? Set.of(InetAddress.getByName("2001:db8::1")) : Set.of();
        assertThat(maps.summarizeActiveRules("inet shop"))
            .contains(
                new NftTableRuleSummary(
                    Set.of("used"), false, true, backends, true, Set.of("empty")));
        assertThat(maps.summarizeActiveRules("inet other").orElseThrow().hasSnatRule()).isFalse();
      }
      host.run("nft", "add table inet shop { flags dormant; }");
      for (NftMaps maps : List.of(netlink, program)) {
        assertThat(maps.summarizeActiveRules("inet shop").orElseThrow().usedMaps()).isEmpty();
      }
    }
  }
}
