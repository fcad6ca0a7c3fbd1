package io.ssyncd.pound.standin;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Parses requests from received bytes, reproducing the bugs of Pound 2.8a.15 ({@code deserialize}
 * and its calling loop):
 *
 * <ul>
 *   <li>Pound waits for more data only while fewer than {@code len} bytes have arrived. It builds
 *       {@code len} from two <em>signed</em> bytes, so a byte of 0x80 or above makes it negative
 *       and Pound does not wait.
 *   <li>Pound then reads all fields even if they have not arrived (missing bytes read as zeros).
 *       Its fill level becomes negative, and it overwrites memory around the buffer. Pound then
 *       crashes or loses frame alignment; the simulator always crashes.
 *   <li>Strings are not NUL-terminated. {@code calloc} leaves a zero after them unless the string
 *       fills its heap block (24, 40, ... 248 bytes). In that case the next block's size field
 *       becomes part of the string.
 * </ul>
 *
 * <p>Not thread-safe.
 */
final class SimulatedPoundReceiveBuffer {
  /**
   * The size in bytes of Pound's receive buffer. A frame can declare a length of at most 32,767
   * bytes, so the buffer holds many frames.
   */
  static final int CAPACITY = 65_555 * 100;

  private static final int INITIAL_CAPACITY = 1 << 16;
  private static final int LENGTH_OFFSET = 3;
  private static final int ACTION_OFFSET = 5;

  private byte[] bytes = new byte[INITIAL_CAPACITY];
  private int start;
  private int end;

  /**
   * A dummy buffer whose contents are shifted after each request, as Pound shifts its receive
   * buffer, to imitate Pound's CPU cost. Empty if that cost is not simulated.
   */
  private final byte[] simulatedPoundBuffer;

  /**
   * @param simulateWriteCost whether to imitate the CPU cost of Pound, which moves its entire
   *     receive buffer after each request
   */
  SimulatedPoundReceiveBuffer(boolean simulateWriteCost) {
    simulatedPoundBuffer = new byte[simulateWriteCost ? CAPACITY : 0];
  }

  void append(ByteBuffer received) throws PoundCrashException {
    int count = received.remaining();
    if (end - start + count > CAPACITY) {
      throw new PoundCrashException(
          "the receive buffer overflowed: more than " + CAPACITY + " bytes are waiting");
    }
    if (end + count > bytes.length) {
      byte[] target =
          end - start + count > bytes.length ? allocateLargerBuffer(end - start + count) : bytes;
      System.arraycopy(bytes, start, target, 0, end - start);
      bytes = target;
      end -= start;
      start = 0;
    }
    received.get(bytes, end, count);
    end += count;
  }

  private byte[] allocateLargerBuffer(int minCapacity) {
    return new byte[Math.max(2 * bytes.length, minCapacity)];
  }

  /** Discards all buffered bytes, as Pound does when any connection closes. */
  void clear() {
    start = 0;
    end = 0;
  }

  /** Returns the next request, or null if more bytes must arrive first. */
  @Nullable PoundRequestFrame next() throws PoundCrashException {
    int available = end - start;
    if (available == 0 || available < readFrameLengthField()) {
      return null;
    }
    FrameFieldReader in = new FrameFieldReader(start + ACTION_OFFSET);
    int action = in.readUnsignedByte();
    in.skip(in.readUnsignedByte());
    PoundRequestFrame request =
        action == PoundRequestFrame.SYNC_REQUEST
            ? createDumpRequest()
            : in.readSessionFields(action);
    int used = in.at - start;
    if (used > available) {
      throw new PoundCrashException(
          "read "
              + used
              + " bytes of a frame, but only "
              + available
              + " had arrived (declared length "
              + readFrameLengthField()
              + ")");
    }
    start += used;
    if (simulatedPoundBuffer.length > 0) {
      System.arraycopy(
          simulatedPoundBuffer,
          used,
          simulatedPoundBuffer,
          0,
          CAPACITY - Math.max(used, end - start));
    }
    return request;
  }

  private static PoundRequestFrame createDumpRequest() {
    return new PoundRequestFrame(PoundRequestFrame.SYNC_REQUEST, 0, 0, 0, null, false, 0);
  }

  /** Returns the frame's length field, computed from signed bytes as Pound does. */
  private int readFrameLengthField() {
    return peekByteOrZero(start + LENGTH_OFFSET) | (peekByteOrZero(start + LENGTH_OFFSET + 1) << 8);
  }

  private int peekByteOrZero(int offset) {
    return offset < end ? bytes[offset] : 0;
  }

  /** Reads the fields of a frame. Bytes that have not arrived read as zeros. */
  private final class FrameFieldReader {
    int at;

    FrameFieldReader(int at) {
      this.at = at;
    }

    int readUnsignedByte() {
      return peekByteOrZero(at++) & 0xff;
    }

    void skip(int count) {
      at += count;
    }

    PoundRequestFrame readSessionFields(int action) {
      int listener = (int) readLittleEndian(4);
      int service = (int) readLittleEndian(4);
      int backend = (int) readLittleEndian(4);
      byte[] key = readLengthPrefixed();
      boolean withContent = action == 2 || action == 4 || action == PoundRequestFrame.SESS_WRITE;
      byte[] content = withContent ? readLengthPrefixed() : null;
      long lastAccess = withContent ? readLittleEndian(8) : 0;
      byte[] text =
          key.length == 0 ? null : decodeKeyLikePound(key, content == null ? 0 : content.length);
      return new PoundRequestFrame(
          action,
          listener,
          service,
          backend,
          text,
          content != null && content.length > 0,
          lastAccess);
    }

    private long readLittleEndian(int byteCount) {
      long value = 0;
      for (int i = 0; i < byteCount; i++) {
        value |= (long) readUnsignedByte() << (8 * i);
      }
      return value;
    }

    private byte[] readLengthPrefixed() {
      byte[] value = new byte[readUnsignedByte()];
      for (int i = 0; i < value.length; i++) {
        value[i] = (byte) readUnsignedByte();
      }
      return value;
    }
  }

  private static byte[] decodeKeyLikePound(byte[] field, int backendAddressLength) {
    byte[] text = SimulatedSessionTable.truncateAtFirstNul(field);
    boolean ended = text.length < field.length;
    return ended || !wouldFillMallocBlockExactly(field.length)
        ? text
        : appendSimulatedHeapGarbage(text, backendAddressLength);
  }

  /**
   * Returns whether a string of this size fills its heap block exactly, leaving no zero byte after
   * it. glibc's malloc allocates blocks of 24 + 16n usable bytes.
   */
  private static boolean wouldFillMallocBlockExactly(int stringLength) {
    return stringLength >= 24 && stringLength % 16 == 8;
  }

  /**
   * Returns the corrupted key that Pound stores if a session key has no terminating NUL. Pound
   * reads past the key into the malloc header of the next heap block, which holds the backend
   * address. The key thereby gains one or two bytes: that block's size and flag bits.
   */
  private static byte[] appendSimulatedHeapGarbage(byte[] key, int backendAddressLength) {
    int block = Math.max(32, (backendAddressLength + 8 + 15) & ~15) | 5;
    byte[] garbled = Arrays.copyOf(key, key.length + (block > 0xff ? 2 : 1));
    garbled[key.length] = (byte) block;
    if (block > 0xff) {
      garbled[key.length + 1] = (byte) (block >>> 8);
    }
    return garbled;
  }
}
