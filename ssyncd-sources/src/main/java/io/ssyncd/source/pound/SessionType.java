package io.ssyncd.source.pound;

import java.util.Locale;
import java.util.Optional;

/** How a Pound service identifies its clients: the {@code Type} of a Session block in pound.cfg. */
public enum SessionType {
  /** The service keeps no sessions. */
  NONE,
  /** Clients are identified by their IP address. */
  IP,
  /** Clients are identified by a cookie. */
  COOKIE,
  /** Clients are identified by a URL query parameter. */
  URL,
  /** Clients are identified by the text after a semicolon in the URL path. */
  PARM,
  /**
   * Clients are identified by the Authorization header, so the session key contains the user name
   * and password.
   */
  BASIC,
  /** Clients are identified by a configurable request header. */
  HEADER;

  /**
   * Returns whether the Session block needs an {@code ID} that names the cookie, parameter or
   * header.
   */
  boolean requiresIdDirective() {
    return this == COOKIE || this == URL || this == HEADER;
  }

  /** Parses a session type from pound.cfg. Returns empty if Pound does not know the type. */
  static Optional<SessionType> parse(String typeName) {
    for (SessionType type : values()) {
      if (type != NONE && type.name().equals(typeName.toUpperCase(Locale.ROOT))) {
        return Optional.of(type);
      }
    }
    return Optional.empty();
  }
}
