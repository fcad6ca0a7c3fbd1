package io.ssyncd.source.pair;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.RecentKey;
import io.ssyncd.testkit.LegacyMasterSimulator;
import io.ssyncd.testkit.ProtocolCaptures;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class PairDecoderTest {
  private static final HttpSession ALPHA =
      new HttpSession(
          new HttpKey("f1", 0, 0, Bytes.utf8("alpha")),
          1,
          Bytes.utf8("10.0.0.1"),
          0x6b010930L * 1000);

  private static byte[] joined(byte[]... frames) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] frame : frames) {
      all.writeBytes(frame);
    }
    return all.toByteArray();
  }

  @Test
  void decodesCapturedLegacyMasterFrames() {
    long seconds = 0x6b010930L;
    HttpSession used = new HttpSession(ALPHA.key(), 1, ALPHA.address(), (seconds + 9) * 1000);
    List<PairFrame> expected =
        List.of(
            new PairFrame.FarmCleared("f1"),
            new PairFrame.Session(ALPHA, true),
            new PairFrame.Session(used, false),
            new PairFrame.SessionGone(ALPHA.key()));
    assertThat(PairFrames.decode(ProtocolCaptures.readCapture("51")).frames()).isEqualTo(expected);
    assertThat(PairFrames.decodeByteByByte(ProtocolCaptures.readCapture("51")).frames())
        .isEqualTo(expected);
  }

  @Test
  void syncRequestMatchesTheCapturedBytes() {
    ByteBuffer hello = ByteBuffer.allocate(PairEncoder.MAX_FRAME);
    PairEncoder.syncRequest(hello);
    assertThat(Arrays.copyOf(hello.array(), hello.position()))
        .isEqualTo(ProtocolCaptures.readCapture("50"));
    assertThat(PairFrames.decode(ProtocolCaptures.readCapture("50")).frames())
        .containsExactly(new PairFrame.SyncRequest());
  }

  @Test
  void encodedFramesMatchCapturedLegacyTraffic() {
    byte[] captured = Arrays.copyOfRange(ProtocolCaptures.readCapture("51"), 22, 66);
    assertThat(
            LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "alpha", "10.0.0.1", 0x6b010930L))
        .isEqualTo(captured);
    ByteBuffer ours = ByteBuffer.allocate(PairEncoder.MAX_FRAME);
    PairEncoder.session(ALPHA, ours);
    PairEncoder.sessionGone(ALPHA.key(), ours);
    byte[] expected =
        joined(captured, LegacyMasterSimulator.sessionFrame(3, "f1", 0, 0, 0, "alpha", null, 0));
    assertThat(Arrays.copyOf(ours.array(), ours.position())).isEqualTo(expected);
  }

  @Test
  void decodesXtRecentUpdateAndDeleteFrames() {
    RecentKey key =
        new RecentKey("_f_0x200_sessions", Bytes.of((byte) 10, (byte) 0, (byte) 0, (byte) 9));
    byte[] stream =
        joined(
            LegacyMasterSimulator.encodeXtRecentFrame(1, key.table(), "10.0.0.9", 63, 1, 7, 5, 6),
            LegacyMasterSimulator.encodeXtRecentFrame(2, key.table(), "10.0.0.9", 0, 0));
    assertThat(PairFrames.decodeByteByByte(stream).frames())
        .containsExactly(new PairFrame.Entry(key, 63, 1, 7, 5, 6), new PairFrame.EntryGone(key));
  }

  @Test
  void frameWithInvalidFieldsIsRejectedAndDecodingContinues() {
    byte[] good = LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "k", "10.0.0.1", 1);
    byte[] cut = LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "k", "10.0.0.1", 1);
    cut[21] = (byte) 200; // byte 21 is the key's length
    byte[] family = LegacyMasterSimulator.encodeXtRecentFrame(1, "T", "1.2.3.4", 1, 1, 1);
    family[6] = 2;
    byte[] stream =
        joined(
            LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "", "10.0.0.1", 1),
            LegacyMasterSimulator.sessionFrame(2, "", 0, 0, 1, "k", "10.0.0.1", 1),
            LegacyMasterSimulator.sessionFrame(2, "a/b", 0, 0, 1, "k", "10.0.0.1", 1),
            LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "k", "", 1),
            LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "k\0k", "10.0.0.1", 1),
            LegacyMasterSimulator.sessionFrame(2, "f1", 0, 0, 1, "k", "10.0.0.1", 1L << 33),
            cut,
            LegacyMasterSimulator.encodeXtRecentFrame(1, "T", "1.2.3.4", 1, 1),
            family,
            good);
    PairFrames.Decoded decoded = PairFrames.decodeByteByByte(stream);
    assertThat(decoded.fault()).isEmpty();
    assertThat(decoded.frames().subList(0, 9))
        .extracting(frame -> ((PairFrame.Refused) frame).reason())
        .containsExactly(
            "empty-key",
            "farm-name",
            "farm-name",
            "empty-address",
            "nul-in-key",
            "last-access",
            "cut-short",
            "no-stamps",
            "family");
    assertThat(decoded.frames().get(9)).isInstanceOf(PairFrame.Session.class);
    assertThat(decoded).isEqualTo(PairFrames.decode(stream));
  }

  @Test
  void oversizedFrameIsSkipped() {
    byte[] huge = new byte[60_000];
    System.arraycopy(new byte[] {(byte) 0xef, (byte) 0xab, 6, 0x60, (byte) 0xea}, 0, huge, 0, 5);
    byte[] good = LegacyMasterSimulator.sessionFrame(3, "f1", 0, 0, 0, "k", null, 0);
    PairFrames.Decoded decoded = PairFrames.decodeByteByByte(joined(huge, good));
    assertThat(decoded.frames()).hasSize(2);
    assertThat(decoded.frames().get(0)).isEqualTo(new PairFrame.Refused(6, "too-long", 0));
    assertThat(decoded.frames().get(1)).isInstanceOf(PairFrame.SessionGone.class);
  }

  @Test
  void framingErrorIsReportedWithItsOffset() {
    byte[] good = LegacyMasterSimulator.sessionFrame(3, "f1", 0, 0, 0, "k", null, 0);
    assertThat(PairFrames.decode(joined(good, Bytes.utf8("HTTP/1.1 400").toArray())).fault())
        .contains("byte " + good.length + " ", "ef ab");
    assertThat(PairFrames.decode(new byte[] {(byte) 0xef, (byte) 0xab, 99, 0, 0}).fault())
        .contains("type 99");
    assertThat(PairFrames.decode(new byte[] {(byte) 0xef, (byte) 0xab, 6, 0, 0}).fault())
        .contains("length 0");
  }
}
