package io.ssyncd.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Specifies the malformed frames that crash both the real Pound and the simulator. */
abstract class CrashesContract extends PoundConformance {
  static Stream<Arguments> deadly() {
    PoundSyncFrame good = write(0, 3, 1, "key");
    return Stream.of(
        Arguments.of("capture 34: empty key", ProtocolCaptures.readCapture("34")),
        Arguments.of("capture 35: service 9 of 4", ProtocolCaptures.readCapture("35")),
        Arguments.of("empty key", good.withKey(new byte[0]).encode()),
        Arguments.of("empty content", good.withContent(new byte[0]).encode()),
        Arguments.of("service 4 of 4", good.withListenerServiceAndBackendIds(0, 4, 0).encode()),
        Arguments.of(
            "service 4 of 4, listener 1", good.withListenerServiceAndBackendIds(1, 4, 0).encode()));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("deadly")
  void poundCrashesOnMalformedFrame(String what, byte[] bytes) throws IOException {
    assertCrashesPound(bytes);
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 9, 20, 23})
  void poundCrashesOnFragmentedFrameWhoseLengthFieldIsTooSmall(int at) throws IOException {
    byte[] frame = write(0, 3, 1, "key").encode(5);
    assertCrashesPound(Arrays.copyOf(frame, at), Arrays.copyOfRange(frame, at, frame.length));
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 20, 60})
  void poundCrashesOnFragmentedFrameWhoseLengthByteExceeds127(int at) throws IOException {
    byte[] frame = write(0, 3, 1, "k".repeat(110)).encode();
    assertThat(frame[3]).isNegative();
    assertCrashesPound(Arrays.copyOf(frame, at), Arrays.copyOfRange(frame, at, frame.length));
  }
}
