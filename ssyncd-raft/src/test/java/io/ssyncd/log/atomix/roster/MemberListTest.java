package io.ssyncd.log.atomix.roster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Pins the encoding of the member list. It is stored in logs and snapshots, so it may change only
 * with a new format version.
 */
class MemberListTest {
  private static final MemberAddress LB1 = new MemberAddress("10.0.0.1", 7777, false);
  private static final MemberAddress W1 = new MemberAddress("w1.lan", 65535, true);

  private static SortedMap<String, MemberAddress> members() {
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    members.put("lb1", LB1);
    members.put("w1", W1);
    return members;
  }

  private static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(bytes);
  }

  @Test
  void encodingMatchesGoldenBytes() {
    String two = "02" + "036c6231" + "0831302e302e302e31" + "1e61" + "00";
    two += "027731" + "0677312e6c616e" + "ffff" + "01";
    assertThat(hex(new MemberList(258, members()).encode()))
        .isEqualTo("01" + "0000000000000102" + two);
    assertThat(hex(new MemberListChange.Initialize(members()).encode())).isEqualTo("0103" + two);
    assertThat(hex(new MemberListChange.AddOrUpdateMember("w1", W1).encode()))
        .isEqualTo("0101" + "027731" + "0677312e6c616e" + "ffff" + "01");
    assertThat(hex(new MemberListChange.RemoveMember("lb1").encode()))
        .isEqualTo("0102" + "036c6231");
  }

  @Test
  void membershipSurvivesEncodeDecodeRoundTrip() {
    MemberList roster = new MemberList(7, members());
    assertThat(MemberList.decode(roster.encode())).isEqualTo(roster);
    for (MemberListChange change :
        new MemberListChange[] {
          new MemberListChange.Initialize(members()),
          new MemberListChange.AddOrUpdateMember("lb1", LB1),
          new MemberListChange.RemoveMember("w1")
        }) {
      assertThat(MemberListChange.decode(change.encode())).isEqualTo(change);
    }
  }

  @Test
  void decodingRejectsTruncatedInputAndTrailingBytes() {
    byte[] encoded = new MemberList(7, members()).encode();
    for (int length = 0; length < encoded.length; length++) {
      byte[] cut = Arrays.copyOf(encoded, length);
      assertThatIllegalArgumentException().isThrownBy(() -> MemberList.decode(cut));
    }
    byte[] change = new MemberListChange.AddOrUpdateMember("lb1", LB1).encode();
    for (int length = 0; length < change.length; length++) {
      byte[] cut = Arrays.copyOf(change, length);
      assertThatIllegalArgumentException().isThrownBy(() -> MemberListChange.decode(cut));
    }
    assertThatIllegalArgumentException()
        .isThrownBy(() -> MemberListChange.decode(Arrays.copyOf(change, change.length + 1)));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> MemberListChange.decode(new byte[] {2, 1}))
        .withMessageContaining("version 2");
  }

  @Test
  void appliesEachMembershipChangeOnceInIndexOrder() {
    MemberList begun =
        new MemberList(0, members()).withChange(5, new MemberListChange.Initialize(members()));
    MemberList grown = begun.withChange(6, new MemberListChange.AddOrUpdateMember("lb2", LB1));
    assertThat(grown.members()).containsOnlyKeys("lb1", "lb2", "w1");
    assertThat(grown.withChange(6, new MemberListChange.RemoveMember("lb2"))).isSameAs(grown);
    assertThat(grown.withChange(8, new MemberListChange.Initialize(new TreeMap<>())).members())
        .containsOnlyKeys("lb1", "lb2", "w1");
    assertThat(grown.withChange(9, new MemberListChange.RemoveMember("w1")).members())
        .containsOnlyKeys("lb1", "lb2");
  }
}
