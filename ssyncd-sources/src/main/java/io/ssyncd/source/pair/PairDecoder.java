package io.ssyncd.source.pair;

import static io.ssyncd.source.pair.LegacyFrameFormat.HEADER_BYTES;
import static io.ssyncd.source.pair.LegacyFrameFormat.MAX_FRAME;

import io.ssyncd.source.pound.MalformedFrameException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Incrementally decodes the frames of the legacy pair protocol. Buffers at most one incomplete
 * frame of {@link LegacyFrameFormat#MAX_FRAME} bytes, and skips longer frames. Not thread-safe.
 *
 * <p>The legacy daemon writes correct lengths, so a frame with invalid fields is emitted as {@link
 * PairFrame.Refused} and decoding continues. A wrong magic number, an unknown type or a length
 * below the header size means that framing is lost, which is fatal.
 */
public final class PairDecoder {
  private final byte[] frame = new byte[MAX_FRAME];
  private final LegacyFrameParser fields = new LegacyFrameParser();
  private int bufferedBytes;
  private int length;
  private int toSkip;
  private long offset;
  private @Nullable MalformedFrameException fault;

  /** Returns the stream offset at which the next frame starts. */
  public long offset() {
    return offset;
  }

  /**
   * Returns the number of bytes received of an incomplete frame. A nonzero value at the end of the
   * stream means truncation.
   */
  public int incomplete() {
    return toSkip > 0 ? length - toSkip : bufferedBytes;
  }

  /**
   * Consumes {@code in} up to the end of the next frame, and returns that frame. Returns null if
   * {@code in} ends first.
   *
   * @throws MalformedFrameException if framing is lost; all further calls throw the same exception
   */
  public @Nullable PairFrame next(ByteBuffer in) throws MalformedFrameException {
    if (fault != null) {
      throw fault;
    }
    if (bufferedBytes < HEADER_BYTES) {
      fillFrameBufferToLength(in, HEADER_BYTES);
      if (bufferedBytes < HEADER_BYTES) {
        return null;
      }
      parseHeader();
    }
    if (toSkip > 0) {
      return skipOversizedFrame(in);
    }
    fillFrameBufferToLength(in, length);
    return bufferedBytes < length ? null : endFrame(fields.parse(frame, length, offset));
  }

  private void fillFrameBufferToLength(ByteBuffer in, int targetLength) {
    int part = Math.min(in.remaining(), targetLength - bufferedBytes);
    in.get(frame, bufferedBytes, part);
    bufferedBytes += part;
  }

  private @Nullable PairFrame skipOversizedFrame(ByteBuffer in) {
    int part = Math.min(in.remaining(), toSkip);
    in.position(in.position() + part);
    toSkip -= part;
    return toSkip > 0 ? null : endFrame(new PairFrame.Refused(frame[2] & 0xff, "too-long", offset));
  }

  /** Validates the buffered frame header and reads the frame length. */
  private void parseHeader() throws MalformedFrameException {
    if ((frame[0] & 0xff) != LegacyFrameFormat.MAGIC_0
        || (frame[1] & 0xff) != LegacyFrameFormat.MAGIC_1) {
      throw recordFramingError("does not begin with the magic bytes ef ab");
    }
    int type = frame[2] & 0xff;
    if (type == 0 || type > LegacyFrameFormat.LAST_TYPE) {
      throw recordFramingError("has the unknown type " + type);
    }
    int declaredLength = frame[3] & 0xff | (frame[4] & 0xff) << 8;
    boolean headerOnly =
        type == LegacyFrameFormat.TYPE_CONNECT
            || type == LegacyFrameFormat.TYPE_DISCONNECT
            || type == LegacyFrameFormat.TYPE_SYNC_REQUEST;
    if (declaredLength < HEADER_BYTES && !(headerOnly && declaredLength == 0)) {
      throw recordFramingError("has the invalid length " + declaredLength);
    }
    length = Math.max(HEADER_BYTES, declaredLength);
    if (length > MAX_FRAME) {
      toSkip = length - HEADER_BYTES;
    }
  }

  private PairFrame endFrame(PairFrame decodedFrame) {
    offset += length;
    bufferedBytes = 0;
    return decodedFrame;
  }

  private MalformedFrameException recordFramingError(String problem) {
    MalformedFrameException made = new MalformedFrameException(offset, problem);
    fault = made;
    return made;
  }
}
