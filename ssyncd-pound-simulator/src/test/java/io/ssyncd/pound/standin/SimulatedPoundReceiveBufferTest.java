package io.ssyncd.pound.standin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SimulatedPoundReceiveBufferTest {
  /**
   * A 43-byte WRITE frame: farm f1, listener 0, service 3, backend 1, key "k1\0", content
   * "10.0.0.1\0", last access 1795230000.
   */
  private static final byte[] WRITE =
      HexFormat.of()
          .parseHex(
              "efab062b000502663100000000030000000100000003"
                  + "6b3100"
                  + "09"
                  + "31302e302e302e3100"
                  + "3009016b00000000");

  private static final byte[] SYNC = HexFormat.of().parseHex("efab0609000102" + "6631");

  private SimulatedPoundReceiveBuffer buffer = new SimulatedPoundReceiveBuffer(false);

  private List<PoundRequestFrame> appendAndParse(byte[] bytes) throws PoundCrashException {
    buffer.append(ByteBuffer.wrap(bytes));
    List<PoundRequestFrame> requests = new ArrayList<>();
    for (PoundRequestFrame r = buffer.next(); r != null; r = buffer.next()) {
      requests.add(r);
    }
    return requests;
  }

  private static byte[] withByte(byte[] frame, int at, int value) {
    byte[] changed = frame.clone();
    changed[at] = (byte) value;
    return changed;
  }

  private static byte[] join(byte[]... parts) {
    int size = Arrays.stream(parts).mapToInt(p -> p.length).sum();
    ByteBuffer all = ByteBuffer.allocate(size);
    for (byte[] part : parts) {
      all.put(part);
    }
    return all.array();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void parsesConsecutiveCompleteFrames(boolean moves) throws PoundCrashException {
    buffer = new SimulatedPoundReceiveBuffer(moves);
    List<PoundRequestFrame> requests = appendAndParse(join(WRITE, SYNC, WRITE));

    assertThat(requests).extracting(PoundRequestFrame::action).containsExactly(5, 1, 5);
    PoundRequestFrame write = requests.get(0);
    assertThat(write.service()).isEqualTo(3);
    assertThat(write.backend()).isEqualTo(1);
    assertThat(write.key()).containsExactly('k', '1');
    assertThat(write.hasContent()).isTrue();
    assertThat(write.lastAccess()).isEqualTo(1795230000);
  }

  @Test
  void reassemblesFrameThatArrivesInTwoParts() throws PoundCrashException {
    assertThat(appendAndParse(Arrays.copyOf(WRITE, 30))).isEmpty();

    assertThat(appendAndParse(Arrays.copyOfRange(WRITE, 30, WRITE.length))).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 6, 20, 30, 42})
  void simulatedPoundCrashesOnPartialFrameWithTooSmallLengthField(int at) {
    byte[] frame = withByte(WRITE, 3, 5);

    assertThatThrownBy(() -> appendAndParse(Arrays.copyOf(frame, at)))
        .isInstanceOf(PoundCrashException.class)
        .hasMessageContaining("only " + at + " ");
  }

  @ParameterizedTest
  @ValueSource(ints = {0x80, 0xab, 0xff})
  void partialFrameCrashesPoundIfALengthByteExceeds127(int low) {
    assertThatThrownBy(() -> appendAndParse(Arrays.copyOf(withByte(WRITE, 3, low), 30)))
        .isInstanceOf(PoundCrashException.class);
    assertThatThrownBy(
            () ->
                new SimulatedPoundReceiveBufferTest()
                    .appendAndParse(Arrays.copyOf(withByte(WRITE, 4, low), 30)))
        .isInstanceOf(PoundCrashException.class);
  }

  @Test
  void acceptsCompleteFrameWhoseHeaderUnderstatesItsLength() throws PoundCrashException {
    assertThat(appendAndParse(withByte(WRITE, 3, 0))).hasSize(1);
    assertThat(appendAndParse(withByte(WRITE, 3, 5))).hasSize(1);
    assertThat(appendAndParse(withByte(WRITE, 3, 0xff))).hasSize(1);
  }

  @Test
  void parserWaitsForMoreBytesWhenLengthFieldIsTooLarge() throws PoundCrashException {
    assertThat(appendAndParse(withByte(WRITE, 3, 50))).isEmpty();
    assertThat(appendAndParse(SYNC)).extracting(PoundRequestFrame::action).containsExactly(5, 1);
  }

  @Test
  void parserWaitsForMoreBytesWhenInputIsPlainText() throws PoundCrashException {
    assertThat(
            appendAndParse(
                "GET / HTTP/1.1\r\n\r\n".getBytes(java.nio.charset.StandardCharsets.US_ASCII)))
        .isEmpty();
  }

  @Test
  void simulatedPoundCrashesOnTruncatedHeader() {
    assertThatThrownBy(() -> appendAndParse(Arrays.copyOf(WRITE, 3)))
        .isInstanceOf(PoundCrashException.class);
  }

  @Test
  void zeroSizeKeyOrContentIsTreatedAsAbsent() throws PoundCrashException {
    byte[] noKey = join(Arrays.copyOf(WRITE, 21), new byte[1], Arrays.copyOfRange(WRITE, 25, 43));
    byte[] noContent =
        join(Arrays.copyOf(WRITE, 25), new byte[1], Arrays.copyOfRange(WRITE, 35, 43));

    assertThat(appendAndParse(withByte(noKey, 3, noKey.length)).get(0).key()).isNull();
    assertThat(appendAndParse(withByte(noContent, 3, noContent.length)).get(0).hasContent())
        .isFalse();
  }

  @Test
  void clearDiscardsPartialFrame() throws PoundCrashException {
    appendAndParse(Arrays.copyOf(WRITE, 30));
    buffer.clear();

    assertThat(appendAndParse(WRITE)).hasSize(1);
  }

  @Test
  void parsesLongStreamOfFramesWithoutBufferOverflow() throws PoundCrashException {
    byte[] many = new byte[WRITE.length * 5_000];
    for (int i = 0; i < 5_000; i++) {
      System.arraycopy(WRITE, 0, many, i * WRITE.length, WRITE.length);
    }
    int taken = 0;
    for (int at = 0; at < many.length; at += 32_000) {
      // A split within the first four bytes of a frame would crash Pound, so each piece is rounded
      // down to complete 43-byte frames.
      taken +=
          appendAndParse(Arrays.copyOfRange(many, at, Math.min(many.length, at + 32_000 / 43 * 43)))
              .size();
      at -= 32_000 % 43;
    }
    assertThat(taken).isEqualTo(5_000);
  }

  @Test
  void simulatedPoundCrashesOnBufferOverflow() {
    assertThatThrownBy(
            () -> buffer.append(ByteBuffer.allocate(SimulatedPoundReceiveBuffer.CAPACITY + 1)))
        .isInstanceOf(PoundCrashException.class);
  }
}
