package io.ssyncd.embed;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.function.Function;

/**
 * Converts keys or values to and from bytes. Maps compare the bytes, so equal objects must have
 * equal encodings on every member. Implementations must be thread-safe.
 *
 * @param <T> the type of the keys or values
 */
public interface Codec<T> {
  /** Text in UTF-8. Malformed text causes an {@link IllegalArgumentException}. */
  Codec<String> UTF8 = of(Codec::encodeUtf8, Codec::decodeUtf8);

  /** Numbers as decimal text. */
  Codec<Long> LONG = text(String::valueOf, Long::valueOf);

  /** Unchanged bytes. The map stores and returns copies. */
  Codec<byte[]> BYTES = of(bytes -> bytes, bytes -> bytes);

  /** Returns the bytes of a non-null object. */
  byte[] encode(T object);

  /** Returns the non-null object for the result of {@link #encode}. */
  T decode(byte[] bytes);

  /** Returns a codec that calls the two functions. */
  static <T> Codec<T> of(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
    return new Codec<>() {
      @Override
      public byte[] encode(T object) {
        return encoder.apply(object);
      }

      @Override
      public T decode(byte[] bytes) {
        return decoder.apply(bytes);
      }
    };
  }

  /** Returns a codec for objects that have a text form, such as JSON. */
  static <T> Codec<T> text(Function<T, String> formatter, Function<String, T> parser) {
    return of(formatter.andThen(Codec::encodeUtf8), parser.compose(Codec::decodeUtf8));
  }

  private static byte[] encodeUtf8(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    if (!new String(bytes, StandardCharsets.UTF_8).equals(text)) {
      throw new IllegalArgumentException(
          "The text has an unpaired surrogate, which UTF-8 cannot store.");
    }
    return bytes;
  }

  private static String decodeUtf8(byte[] bytes) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw new IllegalArgumentException(
          "The stored bytes are not UTF-8. Use the same codec on all members.", e);
    }
  }
}
