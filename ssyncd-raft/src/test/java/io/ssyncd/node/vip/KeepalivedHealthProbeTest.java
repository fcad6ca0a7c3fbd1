package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import java.net.InetAddress;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.junit.jupiter.api.Test;

class KeepalivedHealthProbeTest {
  private long unreadBytes;

  private final KeepalivedHealthProbe obstacles =
      new KeepalivedHealthProbe(
          new VipWatch.HostNetworkState() {
            @Override
            public boolean hasAddress(InetAddress address) {
              return false;
            }

            @Override
            public OptionalLong unreadBytesInVrrpSockets() {
              return OptionalLong.of(unreadBytes);
            }
          },
          List.of(),
          true);

  private String problemAfterPolls(long... queueSizes) {
    for (long size : queueSizes) {
      unreadBytes = size;
      obstacles.poll(null);
    }
    return obstacles.lastVipIneligibilityReason();
  }

  @Test
  void reportsKeepalivedAsHungWhileUnreadVrrpPacketsPileUp() {
    assertThat(problemAfterPolls(0, 832, 1664)).contains("keepalived is hung");
    assertThat(problemAfterPolls(1664)).contains("keepalived is hung");
    assertThat(problemAfterPolls(0)).isNull();
  }

  @Test
  void dumpReplacesTheGuessThatTheVipUsesAnInterfaceOnItsSubnet() {
    RecordedKeepalived host = new RecordedKeepalived();
    host.interfaces =
        List.of(
            RecordedKeepalived.hostInterface("eth0", true, "10.0.0.1/24"),
            RecordedKeepalived.hostInterface("eth1", false, "10.0.0.2/24"));
    var probe = new KeepalivedHealthProbe(host, List.of(RecordedKeepalived.ip("10.0.0.100")), true);
    probe.poll(null);
    assertThat(probe.lastVipIneligibilityReason()).isNull();
    probe.poll(
        new KeepalivedVerdict(
            Readiness.READY,
            Set.of("VI_1"),
            Set.of(Set.of("eth1")),
            100,
            null,
            false,
            true,
            null,
            false));
    assertThat(probe.lastVipIneligibilityReason()).isEqualTo("the VIP's interface eth1 is down");

    host.interfaces = List.of(RecordedKeepalived.hostInterface("eth0", false, "10.0.0.1/24"));
    probe.poll(null);
    assertThat(probe.lastVipIneligibilityReason()).isEqualTo("the VIP's interface eth0 is down");
  }

  @Test
  void singleUnreadVrrpPacketDoesNotCountAsKeepalivedHang() {
    assertThat(problemAfterPolls(0, 832, 832, 832)).isNull();
    assertThat(problemAfterPolls(1664, 832, 832)).isNull();
  }

  @Test
  void reportsKeepalivedAsHungIfVrrpQueueIsFullAtStartup() {
    assertThat(problemAfterPolls(212_992)).contains("keepalived is hung");
  }

  @Test
  void withoutPromotionVipADownInterfaceCountsOnlyIfEveryInstanceHasOne() {
    RecordedKeepalived host = new RecordedKeepalived();
    KeepalivedVerdict verdict =
        KeepalivedVerdict.of(
            KeepalivedDump.parse(RecordedKeepalived.text()).orElseThrow(),
            RecordedKeepalived.settings(null, "", "plain", "grouped_b"),
            host.interfaces,
            List.of(),
            path -> false);
    var probe = new KeepalivedHealthProbe(host, List.of(), true);
    HostInterface eth1 = RecordedKeepalived.hostInterface("eth1", false);

    host.interfaces = List.of(RecordedKeepalived.hostInterface("eth0", true), eth1);
    probe.poll(verdict);
    assertThat(probe.lastVipIneligibilityReason()).isNull();

    host.interfaces = List.of(RecordedKeepalived.hostInterface("eth0", false), eth1);
    probe.poll(verdict);
    assertThat(probe.lastVipIneligibilityReason()).isEqualTo("the VIP's interface eth0 is down");
  }
}
