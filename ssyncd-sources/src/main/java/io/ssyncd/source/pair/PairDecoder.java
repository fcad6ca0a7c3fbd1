package io.ssyncd.source.pair;

import static io.ssyncd.source.pair.PairFormat.HEAD_BYTES;
import static io.ssyncd.source.pair.PairFormat.MAX_FRAME;

import io.ssyncd.source.pound.MalformedFrameException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Incrementally decodes the frames of the legacy pair protocol. Buffers at most one incomplete
 * frame of {@link PairFormat#MAX_FRAME} bytes, and skips longer frames. Not thread-safe.
 *
 * <p>The legacy daemon writes correct lengths, so a frame with invalid fields is emitted as {@link
 * PairFrame.Refused} and decoding continues. A wrong magic number, an unknown type or a length
 * below the header size means that framing is lost, which is fatal.
 */
public final class PairDecoder {
  private final byte[] frame = new byte[MAX_FRAME];
  private final PairFields fields = new PairFields();
  private int held;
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
    return toSkip > 0 ? length - toSkip : held;
  }

  /**
   * Consumes {@code in} and passes every complete frame to {@code out}. If {@code out} throws, its
   * frame counts as consumed and the remaining bytes stay in {@code in}.
   *
   * @throws MalformedFrameException if framing is lost; earlier frames have been delivered, and all
   *     further calls throw the same exception
   */
  public void feed(ByteBuffer in, Consumer<PairFrame> out) throws MalformedFrameException {
    if (fault != null) {
      throw fault;
    }
    while (in.hasRemaining()) {
      if (toSkip > 0) {
        skip(in, out);
      } else if (held < HEAD_BYTES) {
        take(in, HEAD_BYTES);
        if (held == HEAD_BYTES) {
          head(out);
        }
      } else {
        take(in, length);
        if (held == length) {
          whole(fields.read(frame, length, offset), out);
        }
      }
    }
  }

  private void take(ByteBuffer in, int until) {
    int part = Math.min(in.remaining(), until - held);
    in.get(frame, held, part);
    held += part;
  }

  private void skip(ByteBuffer in, Consumer<PairFrame> out) {
    int part = Math.min(in.remaining(), toSkip);
    in.position(in.position() + part);
    toSkip -= part;
    if (toSkip == 0) {
      whole(new PairFrame.Refused(frame[2] & 0xff, "too-long", offset), out);
    }
  }

  /** Validates the buffered frame header and reads the frame length. */
  private void head(Consumer<PairFrame> out) throws MalformedFrameException {
    if ((frame[0] & 0xff) != PairFormat.MAGIC_0 || (frame[1] & 0xff) != PairFormat.MAGIC_1) {
      throw end("does not begin with the magic bytes ef ab");
    }
    int type = frame[2] & 0xff;
    if (type == 0 || type > PairFormat.LAST_TYPE) {
      throw end("has the unknown type " + type);
    }
    int said = frame[3] & 0xff | (frame[4] & 0xff) << 8;
    boolean bare =
        type == PairFormat.TYPE_CONNECT
            || type == PairFormat.TYPE_DISCONNECT
            || type == PairFormat.TYPE_SYNC_REQUEST;
    if (said < HEAD_BYTES && !(bare && said == 0)) {
      throw end("has the invalid length " + said);
    }
    length = Math.max(HEAD_BYTES, said);
    if (length == HEAD_BYTES) {
      whole(fields.read(frame, length, offset), out);
    } else if (length > MAX_FRAME) {
      toSkip = length - HEAD_BYTES;
    }
  }

  private void whole(PairFrame made, Consumer<PairFrame> out) {
    offset += length;
    held = 0;
    out.accept(made);
  }

  private MalformedFrameException end(String what) {
    MalformedFrameException made = new MalformedFrameException(offset, what);
    fault = made;
    return made;
  }
}
