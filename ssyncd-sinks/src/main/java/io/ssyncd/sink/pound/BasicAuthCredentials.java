package io.ssyncd.sink.pound;

import io.ssyncd.session.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.regex.Pattern;

/**
 * Recognizes session keys that are HTTP Basic credentials: {@code user:password} in Base64 (RFC
 * 7617).
 */
final class BasicAuthCredentials {
  private static final Pattern BASE64 =
      Pattern.compile("(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?");

  /** The character that the decoder substitutes for invalid UTF-8. */
  private static final char REPLACEMENT = '\uFFFD';

  private BasicAuthCredentials() {}

  /**
   * Returns whether the key is Base64 for printable text with a colon. Other kinds of key rarely
   * have that form.
   */
  static boolean looksLikeCredentials(Bytes key) {
    String text = new String(key.toArray(), StandardCharsets.ISO_8859_1);
    if (!BASE64.matcher(text).matches()) {
      return false;
    }
    String plain = new String(Base64.getDecoder().decode(text), StandardCharsets.UTF_8);
    return plain.indexOf(':') >= 0
        && plain.chars().noneMatch(c -> Character.isISOControl(c) || c == REPLACEMENT);
  }
}
