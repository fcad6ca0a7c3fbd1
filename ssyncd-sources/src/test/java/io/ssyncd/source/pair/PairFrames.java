package io.ssyncd.source.pair;

import io.ssyncd.source.pound.MalformedFrameException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Decodes byte streams of the legacy C++ ssyncd protocol in fragments, for tests. */
final class PairFrames {
  private PairFrames() {}

  /**
   * The result of decoding a stream: the frames, the error message (empty if none), the offset
   * reached and the number of bytes left over.
   */
  record Decoded(List<PairFrame> frames, String fault, long offset, int incomplete) {}

  /** Decodes the stream in fragments that are split at the given ascending offsets. */
  static Decoded decode(byte[] stream, int... cuts) {
    PairDecoder decoder = new PairDecoder();
    List<PairFrame> frames = new ArrayList<>();
    String fault = "";
    int from = 0;
    try {
      for (int cut : cuts) {
        decodeInto(decoder, ByteBuffer.wrap(stream, from, cut - from), frames);
        from = cut;
      }
      decodeInto(decoder, ByteBuffer.wrap(stream, from, stream.length - from), frames);
    } catch (MalformedFrameException e) {
      fault = e.getMessage();
    }
    return new Decoded(frames, fault, decoder.offset(), fault.isEmpty() ? decoder.incomplete() : 0);
  }

  static Decoded decodeByteByByte(byte[] stream) {
    int[] cuts = new int[stream.length];
    for (int i = 0; i < cuts.length; i++) {
      cuts[i] = i;
    }
    return decode(stream, cuts);
  }

  private static void decodeInto(PairDecoder decoder, ByteBuffer in, List<PairFrame> frames)
      throws MalformedFrameException {
    PairFrame frame;
    while ((frame = decoder.next(in)) != null) {
      frames.add(frame);
    }
  }
}
