package io.ssyncd.daemon.settings.internal;

import java.util.Optional;
import java.util.regex.Matcher;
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

  private static final Pattern FORM =
      Pattern.compile("(?:\\[([0-9A-Fa-f:.%]+)]|([A-Za-z0-9._-]+)):([0-9]{1,5})");

  /**
   * Parses {@code host:port}. Returns empty if the text is malformed, or the port is below {@code
   * minPort} or above 65535.
   */
  public static Optional<HostPort> parse(String text, int minPort) {
    Matcher form = FORM.matcher(text);
    if (!form.matches()) {
      return Optional.empty();
    }
    int port = Integer.parseInt(form.group(3));
    String host = form.group(1) != null ? form.group(1) : form.group(2);
    return port < minPort || port > 65535
        ? Optional.empty()
        : Optional.of(new HostPort(host, port));
  }
}
