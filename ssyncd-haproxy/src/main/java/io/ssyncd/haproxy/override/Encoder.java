package io.ssyncd.haproxy.override;

import io.ssyncd.log.atomix.codec.FieldWriter;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.function.Consumer;

/**
 * Writes the fields of records, proposals and state files. Numbers are big-endian, and a text or a
 * list starts with its length as {@code u32}. {@link Decoder} reads them.
 */
final class Encoder {
  private final FieldWriter out = new FieldWriter();

  Encoder putByte(int value) {
    out.writeU8(value);
    return this;
  }

  Encoder putBoolean(boolean value) {
    return putByte(value ? 1 : 0);
  }

  Encoder putInt(int value) {
    out.writeI32(value);
    return this;
  }

  Encoder putLong(long value) {
    out.writeI64(value);
    return this;
  }

  /** Writes text from HAProxy. */
  Encoder putText(String latin1) {
    return putBytes(latin1.getBytes(StandardCharsets.ISO_8859_1));
  }

  /** Writes the name of a member or a scope. */
  Encoder putName(String name) {
    return putBytes(name.getBytes(StandardCharsets.UTF_8));
  }

  <T> Encoder putAll(Collection<T> items, Consumer<T> putItem) {
    putInt(items.size());
    items.forEach(putItem);
    return this;
  }

  private Encoder putBytes(byte[] bytes) {
    out.writeI32(bytes.length).writeBytes(bytes);
    return this;
  }

  byte[] toArray() {
    return out.toByteArray();
  }
}
