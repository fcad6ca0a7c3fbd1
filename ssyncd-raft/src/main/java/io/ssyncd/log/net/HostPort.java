package io.ssyncd.log.net;

import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A host and port to listen on or connect to.
 *
 * @param host a name, an IPv4 address, or an IPv6 address without brackets
 * @param port 0 to 65535
 */
public record HostPort(String host, int port) {
  /** The error message fragment that describes the expected address format. */
  public static final String EXPECTED = "must be HOST:PORT (with an IPv6 address in brackets)";

  /** Neither library call restricts the characters of a name or of an IPv6 zone. */
  private static final Pattern HOST_CHARACTERS =
      Pattern.compile("[\\w.-]+|[\\w.]*:[\\w.:]*(%[\\w.-]+)?");

  /**
   * Parses {@code host:port}. Returns empty if the text is malformed, or the port is below {@code
   * minPort} or above 65535.
   */
  public static Optional<HostPort> parse(String text, int minPort) {
    HostAndPort parsed;
    try {
      parsed = HostAndPort.fromString(text);
    } catch (IllegalArgumentException malformed) {
      return Optional.empty();
    }
    String host = parsed.getHost();
    boolean validHost =
        HOST_CHARACTERS.matcher(host).matches()
            && (!text.startsWith("[") || InetAddresses.isInetAddress(host));
    return validHost && parsed.getPortOrDefault(-1) >= minPort
        ? Optional.of(new HostPort(host, parsed.getPort()))
        : Optional.empty();
  }
}
