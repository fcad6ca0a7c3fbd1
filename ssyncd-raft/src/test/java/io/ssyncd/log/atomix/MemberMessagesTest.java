package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.atomix.protocols.raft.cluster.RaftMember;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.pair.Introduced;
import io.ssyncd.log.atomix.pair.Introduction;
import io.ssyncd.log.atomix.peers.PeerProbeMessage;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.server.MemberChangeResult;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/**
 * Pins the wire format of join, probe and membership messages, because releases are mixed during a
 * rolling upgrade. {@code MemberListTest} covers the membership entries in the log.
 */
class MemberMessagesTest {
  private static final MemberAddress LB1 = new MemberAddress("10.0.0.1", 7777, false);
  private static final MemberAddress W1 = new MemberAddress("w1.lan", 65535, true);
  private static final SortedMap<String, MemberAddress> MEMBERS =
      new TreeMap<>(Map.of("lb1", LB1, "w1", W1));

  private static final String LB1_BYTES = "036c6231" + "0831302e302e302e31" + "1e61" + "00";
  private static final String W1_BYTES = "027731" + "0677312e6c616e" + "ffff" + "01";
  private static final String MEMBERS_BYTES = "02" + LB1_BYTES + W1_BYTES;

  private static byte[] bytes(String hex) {
    return HexFormat.of().parseHex(hex);
  }

  /**
   * Asserts that the message encodes to the given bytes and decodes back, and that every truncated
   * encoding is rejected.
   */
  private static <T> void assertWireFormat(
      T message, String hex, Function<T, byte[]> encode, Function<byte[], T> decode) {
    assertThat(HexFormat.of().formatHex(encode.apply(message))).isEqualTo(hex);
    assertThat(decode.apply(bytes(hex))).isEqualTo(message);
    for (int length = 0; length < hex.length() / 2; length++) {
      byte[] cut = Arrays.copyOf(bytes(hex), length);
      assertThatIllegalArgumentException().isThrownBy(() -> decode.apply(cut));
    }
  }

  @Test
  void joinRequestMatchesGoldenBytes() {
    assertWireFormat(
        new Introduction(Optional.empty(), "w1", W1),
        "0100" + W1_BYTES,
        Introduction::encode,
        Introduction::decodeJoinRequest);
    assertWireFormat(
        new Introduction(Optional.of("c"), "lb1", LB1),
        "0101" + "0163" + LB1_BYTES,
        Introduction::encode,
        Introduction::decodeJoinRequest);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Introduction.decodeJoinRequest(bytes("0200" + W1_BYTES)))
        .withMessageContaining("version 2");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Introduction.decodeJoinRequest(new byte[1000]))
        .withMessageContaining("1000 bytes");
  }

  @Test
  void joinResponseMatchesGoldenBytes() {
    for (Introduced.Code code : Introduced.Code.values()) {
      assertWireFormat(
          new Introduced(code, "c", "lb1", MEMBERS, "ask \u00e4"),
          "010" + code.ordinal() + "0163" + "036c6231" + MEMBERS_BYTES + "0006" + "61736b20c3a4",
          Introduced::encode,
          Introduced::decodeJoinResponse);
    }
    assertThat(Introduced.Code.values())
        .extracting(Enum::name)
        .containsExactly("MEMBER", "LATER", "OPERATOR", "OTHER_CLUSTER");
    String words = "\u00e4".repeat(600);
    byte[] shortened = new Introduced(Introduced.Code.LATER, "c", "lb1", MEMBERS, words).encode();
    assertThat(Introduced.decodeJoinResponse(shortened).text()).isEqualTo(words.substring(0, 512));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Introduced.decodeJoinResponse(bytes("0104")));
  }

  /** A later release may append fields to the join messages. */
  @Test
  void ignoresTrailingBytesInJoinMessages() {
    assertThat(Introduction.decodeJoinRequest(bytes("0100" + W1_BYTES + "07")).name())
        .isEqualTo("w1");
    String answer = "0100" + "0163" + "036c6231" + MEMBERS_BYTES + "0000";
    assertThat(Introduced.decodeJoinResponse(bytes(answer + "07")).name()).isEqualTo("lb1");
  }

  @Test
  void reachabilityProbeKeepsItsWireFormat() {
    byte[] encoded = new PeerProbeMessage(1, 2, 3, new byte[] {7, 8}).encode();
    String fixed = "01" + "0000000000000001" + "0000000000000002" + "0000000000000003";
    assertThat(encoded).isEqualTo(bytes(fixed + "0708"));
    PeerProbeMessage probe = PeerProbeMessage.decode(encoded);
    assertThat(probe.statusMessage()).containsExactly(7, 8);
    assertThat(new long[] {probe.sentMicros(), probe.receivedMicros(), probe.respondedMicros()})
        .containsExactly(1, 2, 3);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> PeerProbeMessage.decode(Arrays.copyOf(encoded, 24)));
    assertThatIllegalArgumentException()
        .isThrownBy(
            () -> PeerProbeMessage.decode(Arrays.copyOf(encoded, PeerProbeMessage.MAX_BYTES + 1)));
  }

  @Test
  void clusterInfoMatchesGoldenBytes() {
    assertWireFormat(
        new ClusterStateResponse(
            true,
            9,
            new LastLogPosition(8, 1234),
            new ClusterStateResponse.RaftConfiguration(
                77,
                8,
                1_700_000_000_000L,
                new TreeMap<>(
                    Map.of("lb1", RaftMember.Type.ACTIVE, "w1", RaftMember.Type.PASSIVE))),
            new MemberList(70, MEMBERS)),
        "0101"
            + "0000000000000009"
            + "0000000000000008"
            + "00000000000004d2"
            + "000000000000004d"
            + "0000000000000008"
            + "0000018bcfe56800"
            + "02"
            + "036c6231"
            + "03"
            + "027731"
            + "01"
            + "01"
            + "0000000000000046"
            + MEMBERS_BYTES,
        ClusterStateResponse::encode,
        ClusterStateResponse::decode);
  }

  @Test
  void membershipChangeMessagesMatchGoldenBytes() {
    MemberListChange change = new MemberListChange.RemoveMember("lb1");
    assertThat(MemberChangeClient.encode(change, false))
        .isEqualTo(bytes("00" + "0102" + "036c6231"));
    assertThat(MemberChangeClient.encode(change, true))
        .isEqualTo(bytes("01" + "0102" + "036c6231"));
    assertThat(MemberChangeResult.ResultCode.values())
        .extracting(Enum::name)
        .containsExactly("DONE", "REFUSED", "UNAVAILABLE", "ELSEWHERE");
    assertThat(MemberChangeResult.DONE.encode()).isEqualTo(bytes("00"));
    assertThat(MemberChangeResult.notLeader("n\u00f6").encode()).isEqualTo(bytes("03" + "6ec3b6"));
    assertThat(MemberChangeResult.decode(bytes("03" + "6ec3b6")))
        .isEqualTo(MemberChangeResult.notLeader("n\u00f6"));
    assertThatIllegalArgumentException().isThrownBy(() -> MemberChangeResult.decode(new byte[0]));
    assertThatIllegalArgumentException().isThrownBy(() -> MemberChangeResult.decode(bytes("04")));
  }

  /** This encoding is stored on disk as well as sent over the network. */
  @Test
  void lastLogEntryPositionMatchesGoldenBytes() {
    assertWireFormat(
        new LastLogPosition(8, 1234),
        "0000000000000008" + "00000000000004d2",
        LastLogPosition::encode,
        LastLogPosition::decode);
  }
}
