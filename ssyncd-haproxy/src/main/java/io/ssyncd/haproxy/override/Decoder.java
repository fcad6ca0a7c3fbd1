package io.ssyncd.haproxy.override;

import io.ssyncd.log.atomix.codec.FieldReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;

/** Reads what {@link Encoder} wrote. Malformed input causes an {@link IllegalArgumentException}. */
final class Decoder {
  private final FieldReader in;

  Decoder(byte[] bytes) {
    in = new FieldReader("the data", bytes, Integer.MAX_VALUE);
  }

  Decoder(byte[] bytes, int length) {
    this(Arrays.copyOf(bytes, length));
  }

  /** Later releases append fields to the state files, which earlier ones ignore. */
  boolean hasRemaining() {
    return in.hasRemaining();
  }

  int getByte() {
    return (byte) in.readU8();
  }

  boolean getBoolean() {
    return getByte() != 0;
  }

  int getInt() {
    return in.readI32();
  }

  long getLong() {
    return in.readI64();
  }

  String getText() {
    return new String(in.readBytes(getInt()), StandardCharsets.ISO_8859_1);
  }

  String getName() {
    return new String(in.readBytes(getInt()), StandardCharsets.UTF_8);
  }

  <T> List<T> getAll(Supplier<T> getItem) {
    List<T> items = new ArrayList<>();
    forEachItem(() -> items.add(getItem.get()));
    return List.copyOf(items);
  }

  /** Calls the reader once for each item of a list. */
  void forEachItem(Runnable readItem) {
    for (int left = getInt(); left > 0; left--) {
      readItem.run();
    }
  }
}
