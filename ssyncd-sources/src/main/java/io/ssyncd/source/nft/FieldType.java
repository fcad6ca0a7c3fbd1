package io.ssyncd.source.nft;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The supported types for a field of an nftables map's key or data. Each type has a numeric code,
 * defined by {@code enum datatypes} in the nft program's datatype.h. The nft program stores the
 * code in the map's declaration, and the kernel does not interpret it.
 *
 * @deprecated Internal to ssyncd. It stays public for compatibility.
 */
@Deprecated(since = "1.2.0")
public enum FieldType {
  IPV4_ADDR(7, 4),
  IPV6_ADDR(8, 16),
  ETHER_ADDR(9, 6),
  INET_PROTO(12, 1),
  INET_SERVICE(13, 2),
  MARK(19, 4);

  /** The prefix of an IPv4-mapped IPv6 address. */
  private static final String IPV4_MAPPED_PREFIX = "::ffff:";

  private static final Pattern V6 = Pattern.compile("[0-9a-fA-F]*:[0-9a-fA-F:.]*");

  private final int code;
  private final int bytes;

  FieldType(int code, int bytes) {
    this.code = code;
    this.bytes = bytes;
  }

  /** Returns the number that identifies this type in a map declaration. */
  public int code() {
    return code;
  }

  /** Returns the length of a value in bytes, without padding. */
  public int bytes() {
    return bytes;
  }

  /** Returns the type's name in nft syntax, such as {@code ipv4_addr}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Formats a value of this type in nft syntax. */
  String format(byte[] value) {
    return switch (this) {
      case IPV4_ADDR, IPV6_ADDR -> formatAddress(value);
      case ETHER_ADDR -> HexFormat.ofDelimiter(":").formatHex(value);
      case INET_PROTO, INET_SERVICE -> new BigInteger(1, value).toString();
      case MARK -> "0x" + new BigInteger(1, value).toString(16);
    };
  }

  private static String formatAddress(byte[] value) {
    try {
      InetAddress address = InetAddress.getByAddress(value);
      boolean mapped = address.getAddress().length < value.length;
      return (mapped ? IPV4_MAPPED_PREFIX : "") + address.getHostAddress();
    } catch (UnknownHostException e) {
      throw new IllegalStateException(
          "an IP address must have 4 or 16 bytes, not " + value.length, e);
    }
  }

  /**
   * Parses a numeric value in nft syntax. Returns empty if the text is invalid or is a symbolic
   * name.
   */
  Optional<byte[]> parse(String text) {
    try {
      return switch (this) {
        case IPV4_ADDR ->
            Optional.of(parseOctets(text, "\\.", 10)).filter(value -> value.length == 4);
        case IPV6_ADDR -> parseIpv6(text);
        case ETHER_ADDR ->
            Optional.of(parseOctets(text, ":", 16)).filter(value -> value.length == 6);
        case INET_PROTO, INET_SERVICE, MARK -> encodeNumber(Long.decode(text));
      };
    } catch (NumberFormatException e) {
      return Optional.empty();
    }
  }

  private static byte[] parseOctets(String text, String separator, int radix) {
    String[] parts = text.split(separator, -1);
    byte[] value = new byte[parts.length];
    for (int i = 0; i < parts.length; i++) {
      int number = Integer.parseInt(parts[i], radix);
      if (number < 0 || number > 0xff) {
        throw new NumberFormatException(parts[i]);
      }
      value[i] = (byte) number;
    }
    return value;
  }

  private static Optional<byte[]> parseIpv6(String text) {
    if (!V6.matcher(text).matches()) {
      // Reject text that is not an IPv6 literal, because InetAddress would treat it as a host name
      // and query DNS.
      return Optional.empty();
    }
    try {
      byte[] address = InetAddress.getByName(text).getAddress();
      return Optional.of(
          address.length == IPV6_ADDR.bytes
              ? address
              : ByteBuffer.allocate(IPV6_ADDR.bytes)
                  .position(10)
                  .putShort((short) -1)
                  .put(address)
                  .array());
    } catch (UnknownHostException e) {
      return Optional.empty();
    }
  }

  private Optional<byte[]> encodeNumber(long number) {
    byte[] all = ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    return number >>> Byte.SIZE * bytes == 0
        ? Optional.of(Arrays.copyOfRange(all, all.length - bytes, all.length))
        : Optional.empty();
  }

  /** Returns the type with the given code, or empty if the type is unsupported. */
  static Optional<FieldType> fromCode(int code) {
    return Arrays.stream(values()).filter(type -> type.code == code).findFirst();
  }
}
