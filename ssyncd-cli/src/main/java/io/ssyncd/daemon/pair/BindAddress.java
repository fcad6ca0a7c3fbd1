package io.ssyncd.daemon.pair;

import io.ssyncd.log.net.HostPort;
import java.util.Optional;

/**
 * The value of the option {@code --bind}.
 *
 * @param host the address, without IPv6 brackets
 * @param port empty if no port was given
 */
record BindAddress(String host, Optional<Integer> port) {
  /** Parses {@code HOST} or {@code HOST:PORT}. Returns empty if the text is invalid. */
  static Optional<BindAddress> parse(String text) {
    Optional<HostPort> both = HostPort.parse(text, 1);
    if (both.isPresent()) {
      return both.map(at -> new BindAddress(at.host(), Optional.of(at.port())));
    }
    String bracketed = text.indexOf(':') >= 0 && !text.startsWith("[") ? "[" + text + "]" : text;
    return HostPort.parse(bracketed + ":1", 1)
        .map(at -> new BindAddress(at.host(), Optional.empty()));
  }
}
