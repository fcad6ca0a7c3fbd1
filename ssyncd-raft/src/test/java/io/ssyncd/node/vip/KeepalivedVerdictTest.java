package io.ssyncd.node.vip;

import static io.ssyncd.node.vip.RecordedKeepalived.TRACK_FILE;
import static io.ssyncd.node.vip.RecordedKeepalived.hostInterface;
import static io.ssyncd.node.vip.RecordedKeepalived.settings;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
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

  private KeepalivedVerdict judge(NodeConfig.Promotion settings) {
    KeepalivedVerdict verdict = KeepalivedVerdict.of(DUMP, settings, host, TRACK_FILE::equals);
    for (KeepalivedDump dump : ALL_VERSIONS) {
      assertThat(KeepalivedVerdict.of(dump, settings, host, TRACK_FILE::equals)).isEqualTo(verdict);
    }
    return verdict;
  }

  private KeepalivedVerdict judgeEdited(String from, String to, NodeConfig.Promotion settings) {
    assertThat(TEXT).contains(from);
    KeepalivedDump dump = KeepalivedDump.parse(TEXT.replace(from, to)).orElseThrow();
    return KeepalivedVerdict.of(dump, settings, host, TRACK_FILE::equals);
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
          10.0.0.115 | OUTAGE     | with weight 1
          10.0.0.116 | OUTAGE     | with weight 1
          10.0.0.117 | STATE_LOST | has nopreempt
          10.0.0.119 | STATE_LOST | has a preempt_delay
          10.0.0.120 | OUTAGE     | stays in FAULT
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
