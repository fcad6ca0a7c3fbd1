package io.ssyncd.cli;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/**
 * Escapes untrusted text for display on a terminal. Control characters and bidirectional formatting
 * characters are made visible instead of taking effect.
 */
public final class TerminalEscaper {
  private TerminalEscaper() {}

  /**
   * Replaces control characters and invisible formatting characters with hexadecimal escapes such
   * as {@code \x1b}.
   */
  public static String escape(String text) {
    StringBuilder out = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (Character.isISOControl(c)) {
        out.append(String.format("\\x%02x", (int) c));
      } else if (isInvisible(c)) {
        out.append(String.format("\\u%04x", (int) c));
      } else {
        out.append(c);
      }
    }
    return out.toString();
  }

  /**
   * Escapes a byte string, such as a session key, that has one ISO-8859-1 character for each byte.
   * Printable UTF-8 sequences are kept; control characters of either encoding are escaped.
   */
  public static String escapeByteString(String latin1) {
    StringBuilder out = new StringBuilder(latin1.length());
    int i = 0;
    while (i < latin1.length()) {
      int length = Math.max(1, multiByteUtf8SequenceLength(latin1, i));
      char first = latin1.charAt(i);
      boolean control =
          length == 1
              ? Character.isISOControl(first)
              : first == 0xc2 && length == 2 && latin1.charAt(i + 1) < 0xa0;
      for (int k = i; k < i + length; k++) {
        out.append(
            control
                ? String.format("\\x%02x", (int) latin1.charAt(k))
                : latin1.substring(k, k + 1));
      }
      i += length;
    }
    return out.toString();
  }

  /**
   * Decodes a byte string (one character for each byte) as UTF-8. If it is not valid UTF-8,
   * non-ASCII bytes become {@code \xNN}, which {@code ssyncdctl find} accepts. Control characters
   * are not escaped.
   */
  public static String decodeByteStringAsUtf8(String byteString) {
    byte[] bytes = byteString.getBytes(StandardCharsets.ISO_8859_1);
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      StringBuilder out = new StringBuilder();
      for (byte each : bytes) {
        out.append(each >= 0 ? String.valueOf((char) each) : String.format("\\x%02x", each));
      }
      return out.toString();
    }
  }

  /**
   * Returns the length of the multi-byte UTF-8 sequence at the given index, or 0 if none starts
   * there.
   */
  private static int multiByteUtf8SequenceLength(String byteString, int index) {
    int first = byteString.charAt(index);
    int length =
        first >= 0xc2 && first < 0xe0
            ? 2
            : first >= 0xe0 && first < 0xf0 ? 3 : first >= 0xf0 && first < 0xf5 ? 4 : 0;
    if (index + length > byteString.length()) {
      return 0;
    }
    for (int k = index + 1; k < index + length; k++) {
      if ((byteString.charAt(k) & 0xc0) != 0x80 || byteString.charAt(k) > 0xff) {
        return 0;
      }
    }
    return length;
  }

  private static boolean isInvisible(char c) {
    return (c >= '\u2028' && c <= '\u202e') || (c >= '\u2066' && c <= '\u2069') || c == '\ufeff';
  }
}
