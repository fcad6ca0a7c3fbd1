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
        NftMaps maps = host.callInNamespace(HostMaps::open)) {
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
      Set<InetAddress> backends = Set.of(InetAddress.getByName("2001:db8::1"));
      assertThat(maps.summarizeActiveRules("inet shop"))
          .contains(
              new NftTableRuleSummary(
                  Set.of("used"), false, true, backends, true, Set.of("empty")));
      assertThat(maps.summarizeActiveRules("inet other").orElseThrow().hasSnatRule()).isFalse();
      host.run("nft", "add table inet shop { flags dormant; }");
      assertThat(maps.summarizeActiveRules("inet shop").orElseThrow().usedMaps()).isEmpty();
    }
  }

  @Test
  void listsTheBackendsInTheInlineMapsOfOneChain() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    try (NetworkNamespace host = NetworkNamespace.create();
        NftMaps maps = host.callInNamespace(HostMaps::open)) {
      host.run(
          "nft",
          """
          table ip lb {
            chain marks {
              ct mark != { 1, 2 } accept
              ip protocol tcp dnat ip to ct mark map { 0x80000200 : 10.1.0.11 . 80, 0x201 : 10.1.0.12 . 80 }
            }
            chain other { dnat to ct mark map { 0x300 : 10.1.0.13 }; }
            chain empty { }
          }
          table netdev lb {
            chain weighted {
              ip6 daddr set numgen inc mod 5 map { 0-2 : 2001:db8::11, 3-4 : 2001:db8::12 }
              ether daddr set ip6 daddr map { 2001:db8::11 : 02:00:00:00:00:11 }
            }
          }
          """);
      assertThat(backends(maps, "ip lb marks", FieldType.MARK)).containsOnly("0x80000200", "0x201");
      assertThat(backends(maps, "netdev lb weighted", FieldType.IPV6_ADDR))
          .containsOnly("2001:db8:0:0:0:0:0:11", "2001:db8:0:0:0:0:0:12");
      assertThat(backends(maps, "netdev lb weighted", FieldType.ETHER_ADDR))
          .containsOnly("02:00:00:00:00:11");
      for (String chain : List.of("ip lb empty", "ip lb absent", "ip absent marks")) {
        assertThat(backends(maps, chain, FieldType.MARK)).as(chain).isEmpty();
      }
    }
  }

  private static List<String> backends(NftMaps maps, String chain, FieldType type)
      throws Exception {
    FieldTypes types = new FieldTypes(List.of(type));
    return maps.listBackendsInChain(chain, type).orElseThrow().stream()
        .map(each -> types.text(types.swapMarks(each)))
        .toList();
  }
}
