package io.ssyncd.daemon.page;

import com.google.common.net.InetAddresses;
import com.sun.net.httpserver.Headers;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Protects the status page and the metrics against DNS rebinding by checking the HTTP {@code Host}
 * header. Accepts only values that an attacker cannot register: IP addresses, names without a dot,
 * and the configured host name.
 */
final class HostHeaderCheck {
  private static final Pattern DOTLESS_NAME = Pattern.compile("[\\w-]+");

  private final String configured;

  /**
   * Creates a check that also accepts the host name on which the status page is configured to
   * listen.
   *
   * @param configured the host part of the setting {@code metrics.listen}
   */
  HostHeaderCheck(String configured) {
    this.configured = configured;
  }

  /** A missing header is rejected. */
  boolean isHostHeaderAllowed(@Nullable String header) {
    if (header == null) {
      return false;
    }
    String host = header.strip().replaceFirst(":[0-9]*$", "");
    return host.equalsIgnoreCase(configured)
        || DOTLESS_NAME.matcher(host).matches()
        || InetAddresses.isUriInetAddress(host);
  }

  /**
   * Like {@link #isHostHeaderAllowed}, but lets programs use any name, because only a browser can
   * be rebound.
   *
   * <p>No header proves that a request comes from Prometheus, because a rebound page counts as the
   * same origin and may send all that Prometheus sends. Over plain HTTP, its GET has neither {@code
   * Origin} nor {@code Sec-Fetch-Site}. A page can change {@code Accept-Language}, but cannot
   * remove it. The user agent identifies a browser that is configured to name no language.
   */
  boolean isScrapeAllowed(Headers request) {
    String agent = request.getFirst("User-Agent");
    boolean browser =
        request.containsKey("Accept-Language") || (agent != null && agent.startsWith("Mozilla/"));
    return !browser || isHostHeaderAllowed(request.getFirst("Host"));
  }
}
