package io.ssyncd.node.vip;

import static io.ssyncd.node.vip.RecordedKeepalived.TRACK_FILE;
import static io.ssyncd.node.vip.RecordedKeepalived.hostInterface;
import static io.ssyncd.node.vip.RecordedKeepalived.settings;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import io.ssyncd.node.peer.ClientPorts;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each case selects instances of keepalived.conf in the test resources by their addresses. */
class KeepalivedVerdictTest {
  private static final String TEXT = RecordedKeepalived.text();
  private static final KeepalivedDump DUMP = KeepalivedDump.parse(TEXT).orElseThrow();
  private static final List<KeepalivedDump> ALL_VERSIONS =
      RecordedKeepalived.allTexts().stream()
          .map(text -> KeepalivedDump.parse(text).orElseThrow())
          .toList();

  private List<HostInterface> host = new RecordedKeepalived().interfaces;
  private List<ClientPorts> proxies = List.of(ClientPorts.parse(List.of("0.0.0.0:80")));

  private KeepalivedVerdict judge(NodeConfig.Promotion settings) {
    KeepalivedVerdict verdict =
        KeepalivedVerdict.of(DUMP, settings, host, proxies, TRACK_FILE::equals);
    for (KeepalivedDump dump : ALL_VERSIONS) {
      assertThat(KeepalivedVerdict.of(dump, settings, host, proxies, TRACK_FILE::equals))
          .isEqualTo(verdict);
    }
    return verdict;
  }

  private KeepalivedVerdict judgeEdited(String from, String to, NodeConfig.Promotion settings) {
    assertThat(TEXT).contains(from);
    KeepalivedDump dump = KeepalivedDump.parse(TEXT.replace(from, to)).orElseThrow();
    return KeepalivedVerdict.of(dump, settings, host, proxies, TRACK_FILE::equals);
  }

  @ParameterizedTest
  @CsvSource({
    "10.0.0.100, plain, eth0",
    "10.0.0.102 fd00::102, excluded, eth0",
    "10.0.0.103, other_dev, eth0",
    "192.0.2.104 10.200.0.104, routed, eth0",
    "10.0.0.104, routed, lo",
    "10.0.0.105, vmac, eth0",
    "10.0.0.106, unicast, eth0",
    "fd00::107 fe80::107, ipv6, eth0",
    "10.0.0.123, strict_accept, eth0",
    "10.0.0.127, group_tracks_a, eth0",
    "10.0.0.129, tracks_links, eth0",
    "10.0.0.108 10.1.0.108, grouped_a grouped_b, eth0 eth1",
  })
  void acceptsWorkingConfigurationsBesideFaultyUnrelatedInstances(
      String vips, String instances, String devices) {
    KeepalivedVerdict verdict = judge(settings(TRACK_FILE, vips));
    assertThat(verdict.readiness()).isEqualTo(Readiness.READY);
    assertThat(verdict.instances()).containsExactlyInAnyOrder(instances.split(" ", -1));
    assertThat(verdict.deviceGroups()).containsExactly(Set.of(devices.split(" ", -1)));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          10.0.0.10  | OUTAGE     | does not have the VIP 10.0.0.10 (promotion.vip); it has 10.0.0.100
          10.0.0.110 | OUTAGE     | puts the VIP 10.0.0.110 on eth1, but its subnet is on eth0
          10.0.0.111 | OUTAGE     | puts the VIP 10.0.0.111 on eth1, but its subnet is on eth0
          10.0.0.112 | OUTAGE     | tracks /run/ssyncd.ready instead of /run/ssyncd/ready
          10.0.0.113 | STATE_LOST | tracks /run/zero instead of /run/ssyncd/ready
          10.0.0.114 | STATE_LOST | does not track /run/ssyncd/ready
          10.0.0.115 | STATE_LOST | with weight 1
          10.0.0.116 | OUTAGE     | with weight 1
          10.0.0.117 | STATE_LOST | has nopreempt
          10.0.0.119 | STATE_LOST | has a preempt_delay
          10.0.0.120 | OUTAGE     | stays in FAULT
          10.0.0.121 | OUTAGE     | drops all packets to the VIP 10.0.0.121; remove vrrp_strict
          10.0.0.122 | OUTAGE     | drops all packets to the VIP 10.0.0.122; remove no_accept
          10.0.0.124 | STATE_LOST | owner has priority 255
          10.0.0.125 | STATE_LOST | implicit_owner has priority 255
          10.0.0.126 | STATE_LOST | add sync_group_tracking_weight
          10.0.0.128 | STATE_LOST | move track_file into vrrp_sync_group uneven
          10.0.0.100 10.0.0.10  | STATE_LOST | does not have the VIP 10.0.0.10
          10.0.0.100 10.0.0.110 | STATE_LOST | on eth1
          """)
  void findsMistakes(String vips, Impact impact, String reason) {
    KeepalivedVerdict verdict = judge(settings(TRACK_FILE, vips));
    assertThat(verdict.readiness().impact()).isEqualTo(impact);
    assertThat(verdict.readiness().reason()).contains(reason);
    assertThat(verdict.summary()).isNull();
  }

  @Test
  void whereLeadershipFollowsTheVipNopreemptIsAFaultOnlyWithWeightedChecks() {
    assertThat(judge(settings(null, "10.0.0.117")).readiness().reason()).contains("nopreempt");
    assertThat(judge(settings(null, "10.0.0.118")).readiness()).isEqualTo(Readiness.READY);
    assertThat(judge(settings(null, "10.0.0.119")).readiness()).isEqualTo(Readiness.READY);
  }

  @Test
  void acceptModeMattersOnlyIfAProxyListensOnTheVip() {
    proxies = List.of();
    assertThat(judge(settings(TRACK_FILE, "10.0.0.121")).readiness()).isEqualTo(Readiness.READY);
    proxies = List.of(ClientPorts.parse(List.of("10.0.0.122:80")));
    assertThat(judge(settings(TRACK_FILE, "10.0.0.121")).readiness()).isEqualTo(Readiness.READY);
    assertThat(judge(settings(TRACK_FILE, "10.0.0.122")).readiness().isProblem()).isTrue();
  }

  @Test
  void keepalivedWithoutAFirewallLibraryDropsNothing() {
    assertThat(
            judgeEdited("nftables table", "other", settings(TRACK_FILE, "10.0.0.121")).readiness())
        .isEqualTo(Readiness.READY);
  }

  @ParameterizedTest
  @CsvSource({"100, false", "115, true", "116, false", "124, true", "126, true", "127, false"})
  void noticesATrackFileWhoseWeightKeepalivedIgnores(int lastByte, boolean unweighted) {
    assertThat(judge(settings(TRACK_FILE, "10.0.0." + lastByte)).trackFileIsUnweighted())
        .isEqualTo(unweighted);
  }

  @ParameterizedTest
  @CsvSource({
    "103, eth1, true", // The instance's own interface.
    "108, eth1, true", // That of another instance in the group.
    "127, eth2, true", // The group's track_interface.
    "129, eth2, true",
    "129, lo, false", // Tracked with a weight.
    "129, eth1, false", // dont_track_primary
    "100, eth1, false"
  })
  void downInterfaceCountsIfItCausesFault(int lastByte, String device, boolean causesFault) {
    host =
        host.stream()
            .map(
                each ->
                    new HostInterface(each.name(), !each.name().equals(device), each.addresses()))
            .toList();
    assertThat(judge(settings(TRACK_FILE, "10.0.0." + lastByte)).readiness().reason())
        .matches(causesFault ? ".* tracks " + device + ", which is down" : "");
  }

  @ParameterizedTest
  @CsvSource({
    "plain, NONE, ''",
    "strict, NONE, ''",
    "active_strict, OUTAGE, remove vrrp_strict",
    "active_owner, STATE_LOST, has priority 255"
  })
  void activeActiveJudgesOnlyInstancesThatAskAboutTheDaemon(
      String name, Impact impact, String reason) {
    for (KeepalivedDump dump : ALL_VERSIONS) {
      var instances = dump.instances().stream().filter(each -> each.name().equals(name)).toList();
      assertThat(instances).hasSize(1);
      Readiness finding = KeepalivedLines.checkActiveActive(instances, proxies);
      assertThat(finding.impact()).isEqualTo(impact);
      assertThat(finding.reason()).contains(reason);
    }
  }

  @Test
  void readsTheConfiguredPriority() {
    assertThat(judge(settings(TRACK_FILE, "10.0.0.110")).lowestPriority()).isEqualTo(100);
  }

  @Test
  void vipOnTheWrongInterfaceDoesNotVouchForThatInterface() {
    host =
        List.of(
            hostInterface("eth0", true, "10.0.0.1/24"),
            hostInterface("eth1", true, "10.1.0.1/24", "10.0.0.110/24"));
    assertThat(judge(settings(TRACK_FILE, "10.0.0.110")).readiness().reason()).contains("on eth1");
  }

  @Test
  void withoutPromotionVipJudgesTheNamedInstancesOrThoseThatTrackTheFile() {
    assertThat(judge(settings(TRACK_FILE, "", "plain")).summary())
        .isEqualTo("router ID 51 with 10.0.0.100");
    assertThat(judge(settings(TRACK_FILE, "", "wrong_file")).readiness().reason())
        .contains("instead of");
    assertThat(judge(settings(null, "", "absent")).readiness().reason())
        .contains("promotion.instances");
    assertThat(judge(settings(TRACK_FILE, "")).instances())
        .contains("plain", "grouped_b")
        .doesNotContain("wrong_file", "nopreempt_fault");
  }

  @Test
  void instanceWithoutAddressesMayLeaveTheVipToANotifyScript() {
    String plain = "   Virtual IP (1):\n     10.0.0.100/24 dev eth0 scope global\n";
    KeepalivedVerdict verdict = judgeEdited(plain, "", settings(TRACK_FILE, "10.0.0.100"));
    assertThat(verdict.summary()).isEqualTo("router ID 51 with no address");
  }

  @Test
  void summaryDependsOnRouterIdsAndAllAddressesButNotOnInterfaceNames() {
    NodeConfig.Promotion several = settings(TRACK_FILE, "10.0.0.100 10.0.0.101 10.0.0.106");
    String summary = judge(several).summary();
    assertThat(summary).contains("checksum").hasSizeLessThan(81);
    assertThat(judgeEdited("ID = 56", "ID = 99", several).summary())
        .isNotNull()
        .isNotEqualTo(summary);
    assertThat(judgeEdited("fd00::102", "fd00::2", several).summary())
        .isNotNull()
        .isNotEqualTo(summary);
    host = List.of(hostInterface("ens3", true, "10.0.0.1/24"));
    assertThat(judgeEdited("eth0", "ens3", several).summary()).isEqualTo(summary);
  }

  @Test
  void truncatedDumpYieldsAllInstancesOrNothing() {
    for (int length = 0; length < TEXT.length(); length += 4096) {
      String part = TEXT.substring(0, length);
      assertThat(KeepalivedDump.parse(part).map(KeepalivedDump::instances).orElse(null))
          .isEqualTo(part.contains("< Interfaces >------\n") ? DUMP.instances() : null);
    }
  }

  @Test
  void unknownFormatIsNotMistakenForAFault() {
    assertThat(KeepalivedDump.parse(TEXT.replace("Virtual Router ID", "VRID"))).isEmpty();
    assertThat(KeepalivedDump.parse(TEXT.replace(" dev eth0", " on eth0"))).isEmpty();
  }

  @Test
  void keepsNeitherThePasswordNorControlCharacters() {
    assertThat(TEXT).contains("hunter2");
    assertThat(DUMP.toString()).doesNotContain("hunter2");
    KeepalivedVerdict verdict =
        judgeEdited("/run/zero", "/run/\033[2J", settings(TRACK_FILE, "10.0.0.113"));
    assertThat(verdict.readiness().reason()).contains("/run/?[2J");
  }

  @ParameterizedTest
  @CsvSource({"16, OUTAGE", "24, NONE", "32, OUTAGE"})
  void vipMayOpenANarrowerSubnetOnAnotherInterface(int prefix, Impact impact) {
    host = List.of(hostInterface("eth0", true, "10.0.5.5/16"), hostInterface("eth1", true));
    KeepalivedVerdict verdict =
        judgeEdited(
            "10.0.0.100/24 dev eth0",
            "10.0.0.100/" + prefix + " dev eth1",
            settings(TRACK_FILE, "10.0.0.100"));
    assertThat(verdict.readiness().impact()).isEqualTo(impact);
  }
}
