package io.ssyncd.node.vip;

import static io.ssyncd.node.vip.RecordedKeepalived.ip;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.vip.KeepalivedAgreement.Member;
import io.ssyncd.node.vip.KeepalivedDump.Instance;
import io.ssyncd.node.vip.VrrpAdvertisement.Channel;
import io.ssyncd.node.vrrp.VrrpReceiver.Packet;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Runs the check of member a, whose only peer b advertises from an address that a does not know.
 */
class VrrpCheckTest {
  private static final String VIP = "10.0.0.100";
  private static final Channel CHANNEL = channel(51, "224.0.0.18", "eth0", 3, 30);
  private static final Channel OTHER_ID = channel(52, "224.0.0.18", "eth0", 3, 30);
  private static final VrrpAdvertisement HOLDER = advert("10.0.0.2", CHANNEL, VIP);
  private static final VrrpAdvertisement FOREIGN = advert("10.0.0.9", CHANNEL, "10.0.0.200");
  private static final KeepalivedReport OLD_RELEASE =
      new KeepalivedReport(null, null, /* running= */ true);
  private static final KeepalivedReport CURRENT =
      OLD_RELEASE.with(new VrrpReport("", "", "", "", List.of()));

  private VrrpCheck check = new VrrpCheck(List.of(ip(VIP)), /* keepalivedMovesVip= */ true);
  private List<Instance> instances =
      KeepalivedDump.parse(RecordedKeepalived.text()).orElseThrow().instances().subList(0, 1);
  private KeepalivedReport own = CURRENT;
  private KeepalivedReport peer = CURRENT;
  private boolean peerIsReachable = true;
  private boolean peerHoldsVip = true;
  private boolean overflowed;
  private String peerAddress = "10.1.0.2:7777";

  private static Channel channel(int id, String to, String device, int version, long intervalMs) {
    return new Channel(id, ip(to), Set.of(device), version, intervalMs);
  }

  private static VrrpAdvertisement advert(String source, Channel channel, String address) {
    return new VrrpAdvertisement(ip(source), channel, /* resigns= */ false, List.of(ip(address)));
  }

  private KeepalivedAgreement members() {
    return new KeepalivedAgreement(
        List.of(
            new Member(
                "a",
                "10.1.0.1:7777",
                own,
                /* reachable= */ true,
                /* holdsVip= */ false,
                /* leads= */ true),
            new Member("b", peerAddress, peer, peerIsReachable, peerHoldsVip, /* leads= */ false)));
  }

  private VrrpReport run(int seconds, VrrpAdvertisement... arriving) {
    for (long ms = 0; ms < seconds * 1_000L; ms += VrrpCheck.POLL_MS) {
      own =
          own.with(
              check.poll(List.of(arriving), overflowed, instances, members().clusterSeenBy("a")));
    }
    return own.vrrp();
  }

  @Test
  void reportsSilenceAfterFiveSecondsAndStaysReady() {
    assertThat(run(1, HOLDER).receivedFrom()).isEqualTo("b");
    assertThat(run(5).missing()).isEmpty();
    assertThat(run(1).missing()).isEqualTo("the VRRP advertisements of b for router ID 51");
    assertThat(members().readinessOf("a").isProblem()).isFalse();
    assertThat(run(1, HOLDER).missing()).isEmpty();
  }

  @Test
  void aNewHolderIsNeitherBlamedNorConfirmedByThePast() {
    peerHoldsVip = false;
    assertThat(run(60).missing()).isEmpty();
    assertThat(run(3, HOLDER).foreignRouter()).isEmpty();
    peerHoldsVip = true;
    assertThat(run(4).missing()).isEmpty();
    assertThat(members().deliveryFrom("b").pending()).containsExactly("a");
  }

  @Test
  void waitsForFourLongIntervals() {
    run(1, advert("10.0.0.2", channel(51, "224.0.0.18", "eth0", 3, 10_000), VIP));
    assertThat(run(40).missing()).isEmpty();
    assertThat(run(1).missing()).isNotEmpty();
  }

  @Test
  void ignoresPacketsThatKeepalivedWouldNotUse() {
    for (Channel other :
        List.of(
            OTHER_ID,
            channel(51, "10.0.0.1", "eth0", 3, 30),
            channel(51, "224.0.0.18", "eth1", 3, 30),
            channel(51, "ff02::12", "eth0", 3, 30))) {
      VrrpReport report =
          run(6, advert("10.0.0.2", other, VIP), advert("10.0.0.9", other, "10.0.0.200"));
      assertThat(report.missing()).isNotEmpty();
      assertThat(report.foreignRouter()).isEmpty();
    }
    assertThat(run(6, FOREIGN).missing()).isNotEmpty();
    assertThat(
            run(6, advert("10.0.0.2", channel(51, "224.0.0.18", "eth0", 2, 1_000), VIP)).missing())
        .contains("VRRP version");
  }

  @Test
  void remembersASilencedForeignRouterForAnHourOrUntilItChangesItsId() {
    run(1, FOREIGN);
    assertThat(run(3_600, HOLDER).foreignRouter()).startsWith("10.0.0.9 ");
    assertThat(run(1, HOLDER).foreignRouter()).isEmpty();
    run(1, FOREIGN);
    assertThat(run(1, advert("10.0.0.9", OTHER_ID, "10.0.0.200")).foreignRouter()).isEmpty();
  }

  @Test
  void recognizesAMemberByItsHostName() {
    peerAddress = "localhost:7777";
    assertThat(run(1, advert("127.0.0.1", CHANNEL, "10.0.0.200")).foreignRouter()).isEmpty();
  }

  @Test
  void recognizesAMemberByItsIpv6Address() {
    peerAddress = "[fd00::2]:7777";
    assertThat(run(1, advert("fd00::2", CHANNEL, "fd00::200")).foreignRouter()).isEmpty();
    assertThat(run(1, advert("fd00::3", CHANNEL, "fd00::200")).foreignRouter()).isNotEmpty();
  }

  private VrrpReport runActiveActive(
      String vipDevice, Map<String, Boolean> ofPeer, VrrpAdvertisement... arriving) {
    peer = KeepalivedReport.NONE.with(new VrrpReport("", "", "", "", List.of(), ofPeer));
    var active = new ActiveActiveVrrpCheck();
    var host = List.of(RecordedKeepalived.hostInterface(vipDevice, true, VIP + "/24"));
    for (int poll = 0; poll < 60; poll++) {
      own = own.with(active.poll(List.of(arriving), overflowed, instances, host, members(), "a"));
    }
    return own.vrrp();
  }

  @Test
  void activeActiveChecksOnlyTheInstancesThatMembersShare() {
    Map<String, Boolean> held = Map.of("51 " + VIP, true);
    Map<String, Boolean> notHeld = Map.of("51 " + VIP, false);
    assertThat(runActiveActive("eth0", held).instances()).isEqualTo(held);
    assertThat(own.vrrp().missing()).endsWith("of b for router ID 51");
    assertThat(runActiveActive("lo", held).instances()).isEqualTo(notHeld);
    assertThat(own.vrrp().missing()).isNotEmpty();
    assertThat(runActiveActive("lo", held, HOLDER, FOREIGN).missing()).isEmpty();
    assertThat(own.vrrp().foreignRouter()).startsWith("10.0.0.9 ");
    assertThat(runActiveActive("eth0", notHeld).missing()).isEmpty();
    runActiveActive("eth0", Map.of("51 10.9.0.1", true), FOREIGN);
    assertThat(members().warnings()).isEmpty();
    instances =
        KeepalivedDump.parse(RecordedKeepalived.text().replace(" dev eth0", " dev lo"))
            .orElseThrow()
            .instances()
            .subList(0, 1);
    assertThat(runActiveActive("lo", held).missing()).isEmpty();
  }

  @Test
  void aMemberWithAWrongAddressIsNotForeign() {
    peer = peer.with(new VrrpReport("", "", "", "", List.of("10.0.0.9")));
    assertThat(run(60, FOREIGN).foreignRouter()).isEmpty();
  }

  @Test
  void aSenderOfTheVipIsForeignOnlyIfItCanBeNoMember() {
    peerHoldsVip = false;
    peerIsReachable = false;
    assertThat(run(60, HOLDER).foreignRouter()).isEmpty();
    peerIsReachable = true;
    peer = OLD_RELEASE;
    assertThat(run(60, HOLDER).foreignRouter()).isEmpty();
    assertThat(members().deliveryFrom("a").unchecked()).containsExactly("b");
    peer = CURRENT;
    assertThat(run(5, HOLDER).foreignRouter()).isEmpty();
    assertThat(run(1, HOLDER).foreignRouter()).startsWith("10.0.0.2 ");
  }

  @Test
  void learnsTheRouterIdWithoutADump() {
    instances = List.of();
    assertThat(run(11).missing()).isEqualTo("the VRRP advertisements of b");
    assertThat(run(1, FOREIGN).uncheckedReason()).contains("no advertisement names " + VIP);
    assertThat(run(1, HOLDER).foreignRouter()).startsWith("10.0.0.9 ");
    assertThat(run(6, FOREIGN).missing()).endsWith("router ID 51");
  }

  @Test
  void silenceProvesNothingAfterAnOverflowOrWithAnUnrelatedKeepalived() {
    overflowed = true;
    assertThat(run(60).uncheckedReason()).contains("too many");
    overflowed = false;
    instances = List.of();
    check = new VrrpCheck(List.of(ip(VIP)), /* keepalivedMovesVip= */ false);
    assertThat(run(60).missing()).isEmpty();
    assertThat(members().deliveryFrom("b").unchecked()).containsExactly("a");
  }

  @Test
  void parsesOnlyCompleteAdvertisements() throws Exception {
    byte[] bytes = HexFormat.of().parseHex("3133c801000300000a000064");
    for (int length = 0; length <= bytes.length; length++) {
      Packet packet =
          new Packet(ip("10.0.0.2"), ip("224.0.0.18"), "eth0", ByteBuffer.wrap(bytes, 0, length));
      assertThat(VrrpAdvertisement.parse(packet).orElse(null))
          .isEqualTo(length == bytes.length ? HOLDER : null);
    }
  }

  @Test
  void readsTheChannelsFromTheDumpsOfAllReleases() {
    for (String text : RecordedKeepalived.allTexts()) {
      assertThat(KeepalivedDump.parse(text).orElseThrow().instances())
          .extracting(Instance::channel)
          .contains(
              channel(51, "224.0.0.18", "eth0", 3, 1_000),
              channel(56, "10.0.0.1", "eth0", 2, 1_000),
              new Channel(55, ip("224.0.0.18"), Set.of("vrrp.55", "eth0"), 3, 1_000));
    }
  }
}
