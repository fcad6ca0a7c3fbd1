package io.ssyncd.log.atomix.codec;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads the fields that {@link FieldWriter} wrote. Each length is checked before memory is
 * allocated. Malformed input causes an {@link IllegalArgumentException} that describes the error.
 */
public final class FieldReader {
  private final String messageName;
  private final ByteBuffer buffer;

  /**
   * @param messageName the name of the message for error texts, such as {@code the member list}
   * @param maxBytes the maximum valid message size in bytes
   */
  public FieldReader(String messageName, byte[] bytes, int maxBytes) {
    this.messageName = messageName;
    this.buffer = ByteBuffer.wrap(bytes);
    if (bytes.length > maxBytes) {
      throw malformedException("is too long (" + bytes.length + " bytes)");
    }
  }

  public FieldReader requireVersion(int expectedVersion) {
    int version = readU8();
    if (version != expectedVersion) {
      throw malformedException("has the unsupported version " + version);
    }
    return this;
  }

  public int readU8() {
    return requireRemainingBytes(1).get() & 0xff;
  }

  public boolean readBoolean() {
    return readU8() != 0;
  }

  public int readU16() {
    return requireRemainingBytes(Short.BYTES).getShort() & 0xffff;
  }

  public int readI32() {
    return requireRemainingBytes(Integer.BYTES).getInt();
  }

  public long readI64() {
    return requireRemainingBytes(Long.BYTES).getLong();
  }

  /** Reads a one-byte ordinal, and returns the array element at that position. */
  public <T> T readEnum(T[] enumConstants) {
    int ordinal = readU8();
    if (ordinal >= enumConstants.length) {
      throw malformedException(
          "has the code "
              + ordinal
              + " in a field whose highest valid code is "
              + (enumConstants.length - 1));
    }
    return enumConstants[ordinal];
  }

  public byte[] readBytes(int length) {
    ByteBuffer next = requireRemainingBytes(length);
    byte[] bytes = new byte[length];
    next.get(bytes);
    return bytes;
  }

  public byte[] readRemaining() {
    return readBytes(buffer.remaining());
  }

  public String readString(int length) {
    return new String(readBytes(length), StandardCharsets.UTF_8);
  }

  public String readName() {
    return readString(readU8());
  }

  public MemberAddress readAddress() {
    return new MemberAddress(readName(), readU16(), readBoolean());
  }

  public SortedMap<String, MemberAddress> readMembers() {
    int count = readU8();
    if (count > LogConfig.MAX_MEMBERS) {
      throw malformedException("lists too many members (" + count + ")");
    }
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      members.put(readName(), readAddress());
    }
    return members;
  }

  public boolean hasRemaining() {
    return buffer.hasRemaining();
  }

  public void requireNoTrailingBytes() {
    if (buffer.hasRemaining()) {
      throw malformedException("has " + buffer.remaining() + " unexpected trailing bytes");
    }
  }

  private ByteBuffer requireRemainingBytes(int length) {
    if (length < 0 || length > buffer.remaining()) {
      throw malformedException("is truncated after " + buffer.limit() + " bytes");
    }
    return buffer;
  }

  private IllegalArgumentException malformedException(String problem) {
    return new IllegalArgumentException(messageName + " " + problem);
  }
}
