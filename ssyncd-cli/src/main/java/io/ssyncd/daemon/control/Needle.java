package io.ssyncd.daemon.control;

import io.ssyncd.node.Fields;
import io.ssyncd.session.SessionKey;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Whom an operator looks for: the key of a session as {@code show} prints it, the address of a
 * client, or the name that reports call a session by. The bytes of a key that are no text can be
 * given as {@code \xNN}, and a backslash as {@code \\}.
 */
final class Needle {
  private static final int MAX_CHARS = 1024;

  /** As reports have it, and as {@code show} prints a key that is not shown. */
  private static final String HIDDEN = "hidden-";

  private static final Pattern NAME = Pattern.compile("(?:" + HIDDEN + ")?([0-9a-f]{8})");

  private static final Pattern MAC = Pattern.compile("[0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5}");

  private final Masked masked;
  private final String utf8;
  private final String latin1;
  private final @Nullable String name;

  /** Whether it can be nothing but a name. */
  private final boolean isName;

  private final @Nullable String address;

  private Needle(String text, Masked masked) {
    this.masked = masked;
    this.utf8 = unescaped(text, StandardCharsets.UTF_8);
    this.latin1 = unescaped(text, StandardCharsets.ISO_8859_1);
    Matcher named = NAME.matcher(text);
    this.name = named.matches() ? named.group(1) : null;
    this.isName = isName(text);
    this.address = address(text);
  }

  /**
   * Whom this text names.
   *
   * @param masked what who asks may know
   * @throws IllegalArgumentException if it names nobody
   */
  static Needle of(String text, Masked masked) {
    if (text.isEmpty() || text.length() > MAX_CHARS) {
      throw new IllegalArgumentException(
          "specify a session key or a client address of 1 to " + MAX_CHARS + " characters");
    }
    return new Needle(text, masked);
  }

  /** Whether a text can be nothing but a name that {@code show} printed. */
  static boolean isName(String text) {
    return text.startsWith(HIDDEN) && NAME.matcher(text).matches();
  }

  /** Whether a text is the address of a client, of IPv4, IPv6 or Ethernet. */
  static boolean isAddress(String text) {
    return address(text) != null || MAC.matcher(text).matches();
  }

  /** Whether a record of this key is one that is looked for. */
  boolean matches(SessionKey key) {
    Fields its = masked.json().identity(key);
    return matchesKey(key, its)
        || address != null
            && (address.equals(its.text("address")) || address.equals(its.text("otherAddress")));
  }

  /** The same, if it is not looked for by the address of its client. */
  boolean matchesKey(SessionKey key) {
    return matchesKey(key, masked.json().identity(key));
  }

  private boolean matchesKey(SessionKey key, Fields its) {
    String text = its.text("key");
    if (text == null) {
      return false;
    }
    if (name != null && name.equals(masked.json().name(key))) {
      return true;
    }
    boolean equal = text.equals(utf8) || text.equals(latin1);
    // No user and password, which are Base64, look like an address.
    return address != null ? equal : !isName && masked.means(key, equal);
  }

  /**
   * An address as it is shown, also of one in brackets; null of anything else, which is not asked a
   * name server.
   */
  private static @Nullable String address(String text) {
    if (!text.matches("\\d{1,3}(\\.\\d{1,3}){3}|[0-9a-fA-F.]*:[0-9a-fA-F:.]*|\\[[0-9a-fA-F:.]+]")) {
      return null;
    }
    try {
      return InetAddress.getByName(text).getHostAddress();
    } catch (UnknownHostException e) {
      return null;
    }
  }

  /** The bytes, each as one character. */
  private static String unescaped(String text, Charset charset) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (int at = 0; at < text.length(); ) {
      if (text.startsWith("\\\\", at)) {
        out.write('\\');
        at += 2;
      } else if (isHexEscape(text, at)) {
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

  private static boolean isHexEscape(String text, int at) {
    return text.startsWith("\\x", at)
        && at + 4 <= text.length()
        && Character.digit(text.charAt(at + 2), 16) >= 0
        && Character.digit(text.charAt(at + 3), 16) >= 0;
  }
}
