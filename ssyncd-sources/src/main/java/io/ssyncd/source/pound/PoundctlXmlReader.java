package io.ssyncd.source.pound;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Converts the output of {@code poundctl -X} to well-formed XML. The output has one element per
 * line, but attribute values contain raw bytes, and only quotes are escaped, with a backslash.
 *
 * <p>Bytes of a key or name that are special in XML are mapped to Unicode's private use area;
 * {@link #decodeAttributeValue} reverses the mapping. Backend elements are dropped, because they
 * are not needed and a UNIX socket address is printed as binary data.
 */
final class PoundctlXmlReader extends Reader {
  /** An upper bound on the line length that poundctl prints for a session or a service. */
  private static final int MAX_LINE_BYTES = 8 * 1024;

  private static final char PRIVATE_USE = '\uE000';

  private final InputStream from;
  private final long maxBytes;
  private long bytesRead;
  private String line = "";
  private int at;

  PoundctlXmlReader(InputStream from, long maxBytes) {
    this.from = new BufferedInputStream(from, 1 << 16);
    this.maxBytes = maxBytes;
  }

  /** Restores the original bytes of an attribute value that the XML parser returned. */
  static byte[] decodeAttributeValue(String value) {
    byte[] bytes = new byte[value.length()];
    for (int i = 0; i < bytes.length; i++) {
      char c = value.charAt(i);
      bytes[i] = (byte) (c >= PRIVATE_USE ? c - PRIVATE_USE : c);
    }
    return bytes;
  }

  @Override
  public int read(char[] to, int offset, int length) throws IOException {
    while (at == line.length()) {
      String next = readElementLine();
      if (next == null) {
        return -1;
      }
      line = next.startsWith("<backend ") ? "" : toWellFormedXml(next);
      at = 0;
    }
    int count = Math.min(length, line.length() - at);
    line.getChars(at, at + count, to, offset);
    at += count;
    return count;
  }

  /**
   * Returns the next line including its terminator, or null at the end of the stream. If a session
   * key contains line feeds, the following lines are included.
   */
  private @Nullable String readElementLine() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (int b = from.read(); b >= 0; b = from.read()) {
      if (++bytesRead > maxBytes) {
        throw new IOException("the poundctl output is longer than " + maxBytes + " bytes");
      }
      bytes.write(b);
      if (bytes.size() > MAX_LINE_BYTES) {
        throw new IOException(
            "the poundctl output has a line longer than " + MAX_LINE_BYTES + " bytes");
      }
      if (b == '\n') {
        String text = bytes.toString(StandardCharsets.ISO_8859_1);
        if (!text.startsWith("<session ") || text.endsWith("/>\n")) {
          return text;
        }
      }
    }
    return bytes.size() == 0 ? null : bytes.toString(StandardCharsets.ISO_8859_1);
  }

  private static String toWellFormedXml(String text) {
    if (text.startsWith("<session ")) {
      return escapeAttribute(text, "key=\"", "\" backend=\"");
    }
    if (text.startsWith("<service ")) {
      String named = text.replace(" DISABLED>", " status=\"DISABLED\">");
      return escapeAttribute(named, "name=\"", "\" status=\"");
    }
    return text;
  }

  /**
   * Returns the text with one XML attribute value escaped. The value starts after {@code
   * startDelimiter}. It ends at the last occurrence of {@code endDelimiter} rather than the first,
   * because a session key may itself contain that delimiter.
   */
  private static String escapeAttribute(String text, String startDelimiter, String endDelimiter) {
    int begin = text.indexOf(startDelimiter) + startDelimiter.length();
    int end = text.lastIndexOf(endDelimiter);
    if (begin < startDelimiter.length() || end < begin) {
      return text;
    }
    StringBuilder out = new StringBuilder(text.length() + 16).append(text, 0, begin);
    for (int i = begin; i < end; i++) {
      char c = text.charAt(i);
      boolean escape = c == '\\' && i + 1 < end && text.charAt(i + 1) == '"';
      if (!escape) {
        boolean plain = c >= ' ' && c < 0x7f && "&<>\"'".indexOf(c) < 0;
        out.append(plain ? c : (char) (PRIVATE_USE + c));
      }
    }
    return out.append(text, end, text.length()).toString();
  }

  @Override
  public void close() throws IOException {
    from.close();
  }
}
