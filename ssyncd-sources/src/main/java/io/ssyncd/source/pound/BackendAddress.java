package io.ssyncd.source.pound;

import io.ssyncd.log.net.IpLiterals;
import java.net.InetAddress;
import java.util.Optional;

/** Parses IPv4 and IPv6 address literals without any DNS lookup. */
final class BackendAddress {
  private BackendAddress() {}

  /**
   * Parses a dotted-decimal IPv4 address or any IPv6 literal. To match what Pound reports, an
   * IPv4-mapped address becomes an IPv4 address and a zone such as {@code %eth0} is removed.
   *
   * @return empty if the text is not an IP address
   */
  static Optional<InetAddress> parse(String text) {
    return IpLiterals.parse(text.contains(":") ? text.split("%", 2)[0] : text);
  }
}
