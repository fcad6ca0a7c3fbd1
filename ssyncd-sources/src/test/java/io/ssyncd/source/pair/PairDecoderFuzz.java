package io.ssyncd.source.pair;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.ssyncd.session.HttpKey;
import io.ssyncd.testkit.LegacyMasterSimulator;
import io.ssyncd.testkit.ProtocolCaptures;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fuzzes the decoder of the legacy C++ ssyncd protocol. Any input must yield frames and at most one
 * error, regardless of fragmentation. For a longer run, use {@code mvn test -Dssyncd.groups=jazzer
 * -Dssyncd.fuzz.skip=false -Dssyncd.fuzz.duration=1h}.
 */
@Tag("legacy")
class PairDecoderFuzz {
  static Stream<byte[]> captures() {
    return Stream.of(
        ProtocolCaptures.readCapture("50"),
        ProtocolCaptures.readCapture("51"),
        LegacyMasterSimulator.encodeXtRecentFrame(1, "T1", "10.0.0.1", 64, 2, 5, 6, 4),
        LegacyMasterSimulator.encodeXtRecentFrame(2, "T1", "10.0.0.1", 0, 0));
  }

  @MethodSource("captures")
  @FuzzTest(maxDuration = "5s")
  void decodesAnyStreamIndependentlyOfFragmentation(byte[] stream) {
    PairFrames.Decoded whole = PairFrames.decode(stream);
    Random random = new Random(Arrays.hashCode(stream));
    int[] cuts = random.ints(random.nextInt(8), 0, stream.length + 1).sorted().toArray();
    check(
        PairFrames.decode(stream, cuts).equals(whole),
        "differs when cut at " + Arrays.toString(cuts));
    check(PairFrames.decodeByteByByte(stream).equals(whole), "differs byte by byte");
    if (whole.fault().isEmpty()) {
      check(whole.offset() + whole.incomplete() == stream.length, "bytes are lost");
    }
    whole.frames().forEach(PairDecoderFuzz::checkFrameRoundTrip);
  }

  private static void checkFrameRoundTrip(PairFrame frame) {
    ByteBuffer to = ByteBuffer.allocate(PairEncoder.MAX_FRAME);
    if (frame instanceof PairFrame.Session session
        && PairEncoder.refusal(session.session()).isEmpty()) {
      PairEncoder.session(session.session(), to);
      assertDecodesTo(to, new PairFrame.Session(session.session(), true));
    } else if (frame instanceof PairFrame.SessionGone gone
        && PairEncoder.refusal(gone.key()).isEmpty()) {
      HttpKey key = gone.key();
      PairEncoder.sessionGone(key, to);
      assertDecodesTo(to, gone);
    } else if (frame instanceof PairFrame.Entry entry) {
      PairEncoder.entry(entry.key(), entry.ttl(), entry.jiffies(), to);
      long[] jiffies = entry.jiffies();
      assertDecodesTo(to, new PairFrame.Entry(entry.key(), entry.ttl(), jiffies.length, jiffies));
    }
  }

  private static void assertDecodesTo(ByteBuffer sent, PairFrame expected) {
    byte[] bytes = Arrays.copyOf(sent.array(), sent.position());
    check(PairFrames.decode(bytes).frames().equals(List.of(expected)), "is not read back");
  }

  private static void check(boolean good, String what) {
    if (!good) {
      throw new AssertionError(what);
    }
  }
}
