package io.ssyncd.session;

import org.jspecify.annotations.Nullable;

/**
 * Identifies a Pound sticky session by its farm, listener and service, and the key that Pound
 * derived from the client's request.
 *
 * @param farm the farm's name, see {@link Scope#MAX_FARM_BYTES}
 * @param listener the listener's position in pound.cfg, or its label (a stable ID, see {@link
 *     #FIRST_LABEL}); an unsigned 32-bit number
 * @param service the service's position in its listener, or its label; an unsigned 32-bit number
 * @param key 1 to {@value #MAX_KEY_BYTES} arbitrary bytes; a secret if the service's session type
 *     is BASIC
 */
public record HttpKey(String farm, long listener, long service, Bytes key)
    implements SessionKey, Comparable<HttpKey> {
  /** Pound's protocol stores the key length in one byte. */
  public static final int MAX_KEY_BYTES = 255;

  /**
   * The listener ID that separates the two ways of identifying a Pound listener, service and
   * backend.
   *
   * <ul>
   *   <li>If the listener ID is below this value, all three IDs are positions in pound.cfg.
   *   <li>Otherwise all three are labels: stable IDs that do not depend on the order in pound.cfg.
   *       A listener's label is this value plus its port.
   * </ul>
   */
  public static final long FIRST_LABEL = 0x8000_0000L;

  /** The largest listener, service or backend ID that Pound's protocol can carry. */
  public static final long MAX_ID = 0xFFFF_FFFFL;

  public HttpKey {
    requireUnsigned32BitId("listener", listener);
    requireUnsigned32BitId("service", service);
    if (key.length() == 0 || key.length() > MAX_KEY_BYTES) {
      throw new IllegalArgumentException(
          "a session key must have 1 to " + MAX_KEY_BYTES + " bytes, but has " + key.length());
    }
  }

  static void requireUnsigned32BitId(String fieldName, long id) {
    if (id < 0 || id > MAX_ID) {
      throw new IllegalArgumentException(
          fieldName + " must be an unsigned 32-bit number, but is " + id);
    }
  }

  /**
   * Returns whether the listener and service IDs are labels (stable IDs) instead of positions in
   * pound.cfg.
   */
  @Override
  public boolean isLabelled() {
    return listener >= FIRST_LABEL;
  }

  @Override
  public Scope scope() {
    return Scope.farm(farm);
  }

  @Override
  public Kind kind() {
    return Kind.HTTP;
  }

  @Override
  public String scopeName() {
    return farm;
  }

  @Override
  public int order(SessionKey other) {
    return other instanceof HttpKey that ? compareTo(that) : kind().compareTo(other.kind());
  }

  /**
   * Orders by farm, listener, service and key. Comparable keys keep a {@code HashMap} fast even if
   * clients choose keys with colliding hashes.
   */
  @Override
  public int compareTo(HttpKey other) {
    int order = farm.compareTo(other.farm);
    if (order == 0) {
      order = Long.compare(listener, other.listener);
    }
    if (order == 0) {
      order = Long.compare(service, other.service);
    }
    return order != 0 ? order : key.compareTo(other.key);
  }

  /** Omits the session key, because the key may be a secret. */
  @Override
  public String toString() {
    return "http " + farm + " " + listener + "/" + service + " key of " + key.length() + " bytes";
  }

  // These two methods are written out for speed; see the package documentation.
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof HttpKey that
            && listener == that.listener
            && service == that.service
            && key.equals(that.key)
            && farm.equals(that.farm));
  }

  @Override
  public int hashCode() {
    return ((farm.hashCode() * 31 + (int) listener) * 31 + (int) service) * 31 + key.hashCode();
  }
}
