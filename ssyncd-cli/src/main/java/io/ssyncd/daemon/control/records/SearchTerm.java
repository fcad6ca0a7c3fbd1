package io.ssyncd.daemon.control.records;

import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.net.IpLiterals;
import io.ssyncd.node.Fields;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.SessionKey;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An operator's search text: a session key, a client address, or the {@code hidden-...} alias of a
 * secret key. Non-printable bytes of a key can be written as {@code \xNN}, and a backslash as
 * {@code \\}.
 *
 * <p>For a user who may not read secret keys, a search skips them. {@code snapshot restore} and
 * {@code import} are denied to such a user too, because their record counts would reveal whether a
 * guessed key exists.
 */
final class SearchTerm {
  private static final int MAX_CHARS = 1024;

  /**
   * The prefix of the alias that reports and {@code ssyncdctl show} print in place of a secret
   * session key.
   */
  private static final String ALIAS_PREFIX = "hidden-";

  private static final Pattern NAME = Pattern.compile("(?:" + ALIAS_PREFIX + ")?([0-9a-f]{8})");

  private static final Pattern MAC = Pattern.compile("[0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5}");

  private final SecretRedactor redactor;
  private final String utf8;
  private final String latin1;
  private final @Nullable String name;

  /**
   * True if the search text is the {@code hidden-...} alias of a secret session key. Such a text is
   * compared only with aliases, never with real keys.
   */
  private final boolean aliasOnly;

  private final @Nullable String address;

  private SearchTerm(String text, SecretRedactor redactor) {
    this.redactor = redactor;
    this.utf8 = decodeBackslashEscapes(text, StandardCharsets.UTF_8);
    this.latin1 = decodeBackslashEscapes(text, StandardCharsets.ISO_8859_1);
    Matcher named = NAME.matcher(text);
    this.name = named.matches() ? named.group(1) : null;
    this.aliasOnly = looksLikeRedactedSessionKey(text);
    this.address = normalizeIpAddress(text);
  }

  /**
   * Parses a search text.
   *
   * @param redactor prevents unauthorized clients from matching secret keys
   * @throws IllegalArgumentException if the text is empty or too long
   */
  static SearchTerm parse(String text, SecretRedactor redactor) {
    if (text.isEmpty() || text.length() > MAX_CHARS) {
      throw new IllegalArgumentException(
          "specify a session key or a client address of 1 to " + MAX_CHARS + " characters");
    }
    return new SearchTerm(text, redactor);
  }

  /** Returns the text in UTF-8, with its escapes decoded. */
  Bytes bytes() {
    return Bytes.of(utf8.getBytes(StandardCharsets.ISO_8859_1));
  }

  static boolean looksLikeRedactedSessionKey(String text) {
    return text.startsWith(ALIAS_PREFIX) && NAME.matcher(text).matches();
  }

  static boolean isIpOrMacAddress(String text) {
    return normalizeIpAddress(text) != null || MAC.matcher(text).matches();
  }

  /**
   * Returns whether the search text matches the record's session key, key alias or client address.
   */
  boolean matchesRecord(SessionKey key) {
    Fields identityFields = redactor.nonRedactingConverter().recordIdentifierFields(key);
    return matchesKey(key, identityFields)
        || address != null
            && (address.equals(identityFields.text("address"))
                || address.equals(identityFields.text("otherAddress")));
  }

  /**
   * Returns whether the search text matches the record's session key or key alias. Client address
   * fields are ignored.
   */
  boolean matchesKeyOrAlias(SessionKey key) {
    return matchesKey(key, redactor.nonRedactingConverter().recordIdentifierFields(key));
  }

  /** Returns false for a record that has only an address, such as an xt_recent entry. */
  boolean canMatchByKey(SessionKey key) {
    return redactor.nonRedactingConverter().recordIdentifierFields(key).text("key") != null;
  }

  private boolean matchesKey(SessionKey key, Fields identityFields) {
    String text = identityFields.text("key");
    if (text == null) {
      return false;
    }
    if (name != null && name.equals(redactor.nonRedactingConverter().keyAlias(key))) {
      return true;
    }
    // An IPv6 key has several spellings, and HAProxy prints another one than ssyncd.
    boolean equal = text.equals(utf8) || text.equals(latin1) || text.equals(address);
    // Pound's secret keys are Base64 credentials, which an IP address can never match. A search
    // for an address therefore needs no permission there. Other secret keys can be any text.
    return address != null && key.kind().isProxy()
        ? equal
        : !aliasOnly && redactor.isMatchVisibleToClient(key, equal);
  }

  /**
   * Returns the canonical form of an IP address literal, which may be in brackets. Returns null for
   * other text, which is not looked up in DNS.
   */
  private static @Nullable String normalizeIpAddress(String text) {
    return IpLiterals.parse(text).map(InetAddress::getHostAddress).orElse(null);
  }

  /**
   * Decodes backslash escapes and returns the resulting bytes as an ISO-8859-1 string, one
   * character per byte.
   */
  private static String decodeBackslashEscapes(String text, Charset charset) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (int at = 0; at < text.length(); ) {
      if (text.startsWith("\\\\", at)) {
        out.write('\\');
        at += 2;
      } else if (startsHexEscapeAt(text, at)) {
        out.write(Integer.parseInt(text.substring(at + 2, at + 4), 16));
        at += 4;
      } else {
        int codePoint = text.codePointAt(at);
        byte[] bytes = Character.toString(codePoint).getBytes(charset);
        out.write(bytes, 0, bytes.length);
        at += Character.charCount(codePoint);
      }
    }
    return out.toString(StandardCharsets.ISO_8859_1);
  }

  private static boolean startsHexEscapeAt(String text, int index) {
    return text.startsWith("\\x", index)
        && index + 4 <= text.length()
        && Character.digit(text.charAt(index + 2), 16) >= 0
        && Character.digit(text.charAt(index + 3), 16) >= 0;
  }
}
