package io.ssyncd.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ProtocolCapturesTest {
  @Test
  void everyCaptureExistsAndStartsWithMagicNumber() {
    for (String name : ProtocolCaptures.NAMES) {
      assertThat(ProtocolCaptures.readCapture(name)).as(name).startsWith(0xef, 0xab);
    }
  }

  @Test
  void findsCaptureFileByNumericPrefix() {
    assertThat(ProtocolCaptures.readCapture("10"))
        .isEqualTo(ProtocolCaptures.readCapture("10_SESS_ADD_parm"))
        .hasSize(43);
  }

  @Test
  void controlProtocolCaptureExists() {
    assertThat(ProtocolCaptures.readTestVectorFile(ProtocolCaptures.CONTROL_PROTOCOL)).isNotEmpty();
  }
}
