package io.ssyncd.testkit;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * One frame of Pound's session protocol, which tests send to Pound or expect from it. Its codec is
 * independent of the daemon's.
 *
 * @param action 1 SYNC_REQUEST, 2 ADD, 3 DELETE, 4 UPDATE, 5 WRITE
 * @param key the raw key bytes, including any trailing NUL
 * @param content the raw content bytes; empty for a DELETE
 * @param lastAccess Unix seconds; 0 for a DELETE
 */
@SuppressWarnings("ArrayRecordComponent")
public record PoundSyncFrame(
    int action,
    String farm,
    int listener,
    int service,
    int backend,
    byte[] key,
    byte[] content,
    long lastAccess) {
  public static final int SYNC_REQUEST = 1;
  public static final int ADD = 2;
  public static final int DELETE = 3;
  public static final int UPDATE = 4;
  public static final int WRITE = 5;

  private static final int HEAD = 5;
  private static final byte[] NONE = {};

  /** Returns an encoded SYNC_REQUEST frame, which requests a dump of all sessions. */
  public static byte[] encodeDumpRequest(String farm) {
    return new PoundSyncFrame(SYNC_REQUEST, farm, 0, 0, 0, NONE, NONE, 0).encode();
  }

  /** Returns a well-formed WRITE frame, whose key and content include a trailing NUL. */
  public static PoundSyncFrame createWriteFrame(
      String farm, int listener, int service, int backend, String key, long lastAccess) {
    byte[] text = key.getBytes(StandardCharsets.ISO_8859_1);
    return new PoundSyncFrame(
        WRITE,
        farm,
        listener,
        service,
        backend,
        Arrays.copyOf(text, text.length + 1),
        "10.0.0.1\0".getBytes(StandardCharsets.ISO_8859_1),
        lastAccess);
  }

  public PoundSyncFrame withAction(int newAction) {
    return new PoundSyncFrame(
        newAction, farm, listener, service, backend, key, content, lastAccess);
  }

  public PoundSyncFrame withKey(byte[] newKey) {
    return new PoundSyncFrame(
        action, farm, listener, service, backend, newKey, content, lastAccess);
  }

  public PoundSyncFrame withContent(byte[] newContent) {
    return new PoundSyncFrame(
        action, farm, listener, service, backend, key, newContent, lastAccess);
  }

  public PoundSyncFrame withListenerServiceAndBackendIds(
      int newListener, int newService, int newBackend) {
    return new PoundSyncFrame(
        action, farm, newListener, newService, newBackend, key, content, lastAccess);
  }

  public PoundSyncFrame withLastAccess(long newLastAccess) {
    return new PoundSyncFrame(
        action, farm, listener, service, backend, key, content, newLastAccess);
  }

  /** Returns the key decoded as ISO-8859-1, without a trailing NUL. */
  public String keyText() {
    String text = new String(key, StandardCharsets.ISO_8859_1);
    return text.endsWith("\0") ? text.substring(0, text.length() - 1) : text;
  }

  /** Returns the content field, a backend address, decoded as ISO-8859-1. */
  public String contentText() {
    return new String(content, StandardCharsets.ISO_8859_1);
  }

  /** Encodes the frame with its correct length in the header. */
  public byte[] encode() {
    byte[] frame = encode(0);
    frame[3] = (byte) frame.length;
    frame[4] = (byte) (frame.length >>> 8);
    return frame;
  }

  /**
   * Encodes the frame with the given value in the header's length field, even if that value is
   * wrong. A real Pound always puts 5 in that field, regardless of the frame's length.
   */
  public byte[] encode(int lengthFieldValue) {
    byte[] name = farm.getBytes(StandardCharsets.UTF_8);
    ByteBuffer b = ByteBuffer.allocate(64 + name.length + key.length + content.length);
    b.order(ByteOrder.LITTLE_ENDIAN);
    b.put((byte) 0xef)
        .put((byte) 0xab)
        .put((byte) 6)
        .putShort((short) lengthFieldValue)
        .put((byte) action);
    b.put((byte) name.length).put(name);
    if (action != SYNC_REQUEST) {
      b.putInt(listener).putInt(service).putInt(backend).put((byte) key.length).put(key);
      if (actionHasContentField(action)) {
        b.put((byte) content.length).put(content).putLong(lastAccess);
      }
    }
    return Arrays.copyOf(b.array(), b.position());
  }

  /**
   * Parses a sequence of complete frames.
   *
   * @throws IllegalArgumentException if the bytes are malformed or end inside a frame
   */
  public static List<PoundSyncFrame> parse(byte[] bytes) {
    ByteBuffer b = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    List<PoundSyncFrame> frames = new ArrayList<>();
    while (b.hasRemaining()) {
      int at = b.position();
      if (b.remaining() < HEAD + 2 || b.getShort() != (short) 0xabef || b.get() != 6) {
        throw new IllegalArgumentException("no frame at byte " + at);
      }
      b.getShort();
      try {
        frames.add(parseFrameBody(b));
      } catch (java.nio.BufferUnderflowException e) {
        throw new IllegalArgumentException("the frame at byte " + at + " is cut", e);
      }
    }
    return frames;
  }

  private static PoundSyncFrame parseFrameBody(ByteBuffer buffer) {
    int action = buffer.get();
    String farm = new String(readLengthPrefixed(buffer), StandardCharsets.UTF_8);
    if (action == SYNC_REQUEST) {
      return new PoundSyncFrame(action, farm, 0, 0, 0, NONE, NONE, 0);
    }
    int listener = buffer.getInt();
    int service = buffer.getInt();
    int backend = buffer.getInt();
    byte[] key = readLengthPrefixed(buffer);
    byte[] content = actionHasContentField(action) ? readLengthPrefixed(buffer) : NONE;
    long lastAccess = actionHasContentField(action) ? buffer.getLong() : 0;
    return new PoundSyncFrame(action, farm, listener, service, backend, key, content, lastAccess);
  }

  private static boolean actionHasContentField(int action) {
    return action == ADD || action == UPDATE || action == WRITE;
  }

  private static byte[] readLengthPrefixed(ByteBuffer buffer) {
    byte[] value = new byte[buffer.get() & 0xff];
    buffer.get(value);
    return value;
  }

  public static byte[] concat(byte[]... pieces) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] piece : pieces) {
      all.writeBytes(piece);
    }
    return all.toByteArray();
  }

  /** Shows the key's length instead of the key, which may be secret. */
  @Override
  public String toString() {
    return "PoundSyncFrame["
        + action
        + " "
        + listener
        + "/"
        + service
        + "/"
        + backend
        + ", key of "
        + key.length
        + ", "
        + contentText()
        + ", "
        + lastAccess
        + "]";
  }
}
