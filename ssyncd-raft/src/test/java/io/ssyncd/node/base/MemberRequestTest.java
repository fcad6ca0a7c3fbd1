package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import org.junit.jupiter.api.Test;

class MemberRequestTest {
  @Test
  void tagsAreThoseOfEarlierReleases() {
    assertThat(Arrays.stream(MemberRequest.values()).map(type -> type + " " + (type.tag() & 0xFF)))
        .containsExactly(
            "COMPARE_REPLICAS 1",
            "READ_TIME 118",
            "LIST_LOCAL_ENTRIES 119",
            "FIND_CONNECTION 120",
            "RUN_HANDOVER 121",
            "TRY_SUCCESSOR 122",
            "RUN_PROBE 123",
            "PROPOSE_RECORDS 124",
            "PREPARE_HANDOVER 125",
            "CALL_ENDPOINT 126",
            "FORWARD_RECORDS 127",
            "CALL_SERVICE 128");
  }

  @Test
  void firstByteSelectsTheRequest() {
    assertThat(MemberRequest.of(new byte[] {125})).isEqualTo(MemberRequest.PREPARE_HANDOVER);
    assertThat(MemberRequest.of(new byte[] {126, 3})).isEqualTo(MemberRequest.CALL_ENDPOINT);
    assertThat(MemberRequest.of(new byte[] {(byte) 255})).isEqualTo(MemberRequest.CALL_SERVICE);
  }

  @Test
  void unknownRequestsGoToTheHandlerThatRejectsThem() {
    for (byte[] request : new byte[][] {{}, {100}, {125, 0}, {126}}) {
      assertThat(MemberRequest.of(request)).isEqualTo(MemberRequest.COMPARE_REPLICAS);
    }
  }
}
