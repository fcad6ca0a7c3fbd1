package io.ssyncd.source.pound;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;

/** Parses IPv4 and IPv6 address literals without any DNS lookup. */
final class BackendAddress {
  private static final int MAX_CHARS = 64;

  private BackendAddress() {}

  /**
   * Parses a dotted-decimal IPv4 address or any IPv6 literal. To match what Pound reports, an
   * IPv4-mapped address becomes an IPv4 address and a zone such as {@code %eth0} is removed.
   *
   * @return empty if the text is not an IP address
   */
  static Optional<InetAddress> parse(String text) {
    if (text.isEmpty() || text.length() > MAX_CHARS) {
      return Optional.empty();
    }
    return text.indexOf(':') < 0 ? parseIpv4(text) : parseIpv6(text);
  }

  private static Optional<InetAddress> parseIpv4(String text) {
    String[] parts = text.split("\\.", -1);
    byte[] bytes = new byte[4];
    if (parts.length != bytes.length) {
      return Optional.empty();
    }
    for (int i = 0; i < bytes.length; i++) {
      String part = parts[i];
      boolean decimal =
          !part.isEmpty()
              && part.length() <= 3
              && part.chars().allMatch(c -> c >= '0' && c <= '9')
              && (part.length() == 1 || part.charAt(0) != '0');
      int value = decimal ? Integer.parseInt(part) : 256;
      if (value > 255) {
        return Optional.empty();
      }
      bytes[i] = (byte) value;
    }
    return fromBytes(bytes);
  }

  private static Optional<InetAddress> parseIpv6(String text) {
    int zone = text.indexOf('%');
    String plain = zone < 0 ? text : text.substring(0, zone);
    boolean literal =
        plain.indexOf(':') >= 0 && plain.chars().allMatch(c -> c == ':' || c == '.' || isHex(c));
    if (!literal) {
      return Optional.empty();
    }
    try {
      // Java treats text with a colon as an IPv6 literal, so this call never does a DNS lookup.
      return Optional.of(InetAddress.getByName(plain));
    } catch (UnknownHostException e) {
      return Optional.empty(); // The text is not a valid IPv6 address.
    }
  }

  private static Optional<InetAddress> fromBytes(byte[] bytes) {
    try {
      return Optional.of(InetAddress.getByAddress(bytes));
    } catch (UnknownHostException e) {
      throw new AssertionError("four bytes are always a valid IPv4 address", e);
    }
  }

  private static boolean isHex(int c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
  }
}
