package io.ssyncd.source.nft;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;

/**
 * The supported types for a field of an nftables map's key or data. Each type has a numeric code,
 * defined by {@code enum datatypes} in the nft program's datatype.h. The nft program stores the
 * code in the map's declaration, and the kernel does not interpret it.
 */
public enum FieldType {
  IPV4_ADDR(7, 4),
  IPV6_ADDR(8, 16),
  ETHER_ADDR(9, 6),
  INET_PROTO(12, 1),
  INET_SERVICE(13, 2),
  MARK(19, 4);

  /** The prefix of an IPv4-mapped IPv6 address. */
  private static final String IPV4_MAPPED_PREFIX = "::ffff:";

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

  /** Returns the type with the given code, or empty if the type is unsupported. */
  static Optional<FieldType> fromCode(int code) {
    return Arrays.stream(values()).filter(type -> type.code == code).findFirst();
  }
}
