package io.ssyncd.log.io;

import java.io.CharConversionException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;

/** Decodes the text files that users write. */
public final class Utf8Text {
  private Utf8Text() {}

  /**
   * Returns the text without a leading byte order mark.
   *
   * @throws CharConversionException if a byte is NUL or invalid in UTF-8. The message is a clause
   *     without its subject, and quotes nothing from the file.
   */
  public static String decode(byte[] bytes) throws CharConversionException {
    CharBuffer decoded = CharBuffer.allocate(bytes.length);
    boolean invalid =
        StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes), decoded, true).isError();
    String text = decoded.flip().toString();
    int nul = text.indexOf('\0');
    if (invalid || nul >= 0) {
      long line =
          1 + text.chars().limit(nul < 0 ? text.length() : nul).filter(c -> c == '\n').count();
      throw new CharConversionException(
          "is not UTF-8 text (line %d contains %s); save it as UTF-8"
              .formatted(line, nul < 0 ? "an invalid byte" : "a NUL byte"));
    }
    return text.startsWith("\ufeff") ? text.substring(1) : text;
  }
}
