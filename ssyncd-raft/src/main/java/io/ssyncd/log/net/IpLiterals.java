package io.ssyncd.log.net;

import com.google.common.net.InetAddresses;
import java.net.InetAddress;
import java.util.Optional;

/** Parses IP addresses without a DNS lookup. */
public final class IpLiterals {
  private IpLiterals() {}

  /**
   * Parses an IPv4 address, or an IPv6 address with or without brackets. An IPv4-mapped address
   * becomes an IPv4 address.
   *
   * @return empty for any other text, and for a zone that names no interface of this host
   */
  public static Optional<InetAddress> parse(String text) {
    try {
      return Optional.of(
          text.startsWith("[") ? InetAddresses.forUriString(text) : InetAddresses.forString(text));
    } catch (IllegalArgumentException notAnAddress) {
      return Optional.empty();
    }
  }
}
