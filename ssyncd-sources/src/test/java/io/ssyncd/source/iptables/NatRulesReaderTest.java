package io.ssyncd.source.iptables;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.NetworkNamespace;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("xt-recent")
@Tag("short")
class NatRulesReaderTest {
  @ParameterizedTest
  @ValueSource(strings = {"iptables-legacy", "iptables-nft"})
  void detectsNatRulesOnlyInReachableChains(String iptables) throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    String[][] steps = {
      {"-N FARM", "false false"},
      {"-A FARM -p tcp -j DNAT --to-destination 10.1.0.11:8080", "false false"},
      {"-A PREROUTING -p tcp --dport 80 -j FARM", "true false"},
      {"-A POSTROUTING -j MASQUERADE", "true true"},
      {"-F PREROUTING", "false true"},
      {"-F POSTROUTING", "false false"},
      {"-A POSTROUTING -j SNAT --to-source 10.1.0.1", "false true"},
    };
    try (NetworkNamespace host = NetworkNamespace.create();
        NatRulesReader reader = new NatRulesReader()) {
      assertThat(host.callInNamespace(reader::read)).isEqualTo(NatRules.NONE);
      for (String[] step : steps) {
        host.run((iptables + " -w -t nat " + step[0]).split(" ", -1));
        NatRules rules = host.callInNamespace(reader::read);
        assertThat(rules.dnat() + " " + rules.snat()).as(step[0]).isEqualTo(step[1]);
      }
    }
  }
}
