package io.ssyncd.directories;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Handles raw paths. A raw path is relative to the shared directory and holds one character for
 * each byte (ISO-8859-1). Any name is therefore replicated unchanged, whatever the locale. The
 * empty path is the directory itself. Pass a raw path through {@link #display} before showing it.
 */
public final class RawPaths {
  /** The top-level directory that holds ssyncd's own files. */
  public static final String METADATA = ".ssyncd";

  public static final int MAX_PATH_BYTES = 4095;
  private static final int MAX_NAME_BYTES = 255;
  private static final Pattern ESCAPE = Pattern.compile("\\\\x(\\p{XDigit}{2})");

  private RawPaths() {}

  public static String of(byte[] bytes) {
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }

  public static byte[] bytes(String raw) {
    return raw.getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Returns the raw form of text that is stored on disk as UTF-8. */
  public static String fromText(String text) {
    return of(text.getBytes(StandardCharsets.UTF_8));
  }

  public static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  /** Returns a path and its directories from the inside out, without the empty path. */
  public static Stream<String> withAncestors(String path) {
    return Stream.iterate(path, each -> !each.isEmpty(), RawPaths::parent);
  }

  public static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  public static String child(String parent, String name) {
    return parent.isEmpty() ? name : parent + "/" + name;
  }

  /** Returns whether a path names an entry inside the tree and outside {@link #METADATA}. */
  public static boolean isValid(String path) {
    if (path.length() > MAX_PATH_BYTES || path.indexOf('\0') >= 0) {
      return false;
    }
    String[] names = path.split("/", -1);
    for (String name : names) {
      if (name.isEmpty()
          || name.length() > MAX_NAME_BYTES
          || name.equals(".")
          || name.equals("..")) {
        return false;
      }
    }
    return !names[0].equals(METADATA);
  }

  /**
   * Returns text that is safe in logs and terminals. Invalid UTF-8, invisible characters and
   * backslashes are written as {@code \xNN}, which {@link #parse} reverses.
   */
  public static String display(String raw) {
    StringBuilder text = new StringBuilder();
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes(raw));
    CharBuffer decoded = CharBuffer.allocate(raw.length());
    while (in.hasRemaining()) {
      CoderResult result = decoder.decode(in, decoded.clear(), true);
      decoded.flip().codePoints().forEach(each -> appendCodePoint(text, each));
      for (int i = 0; result.isError() && i < result.length(); i++) {
        appendEscape(text, in.get());
      }
    }
    return text.toString();
  }

  private static void appendCodePoint(StringBuilder text, int codePoint) {
    int type = Character.getType(codePoint);
    if (codePoint == '\\'
        || type == Character.CONTROL
        || type == Character.FORMAT
        || type == Character.LINE_SEPARATOR
        || type == Character.PARAGRAPH_SEPARATOR) {
      for (byte each : Character.toString(codePoint).getBytes(StandardCharsets.UTF_8)) {
        appendEscape(text, each);
      }
    } else {
      text.appendCodePoint(codePoint);
    }
  }

  private static void appendEscape(StringBuilder text, byte value) {
    text.append("\\x").append(HexFormat.of().toHexDigits(value));
  }

  /** Returns the raw path that {@link #display} shows as {@code text}. */
  public static String parse(String text) {
    return ESCAPE
        .matcher(fromText(text))
        .replaceAll(
            escape ->
                Matcher.quoteReplacement(
                    Character.toString(Integer.parseInt(escape.group(1), 16))));
  }
}
