package io.ssyncd.session;

/**
 * The identity of an HTTP session: where in its farm, and the key that Pound derived from the
 * client's request.
 *
 * @param farm the farm's name, see {@link Scope#MAX_FARM_BYTES}
 * @param listener position of the listener in pound.cfg, an unsigned 32-bit number
 * @param service position of the service in its listener, an unsigned 32-bit number
 * @param key 1 to {@value #MAX_KEY_BYTES} arbitrary bytes; a secret where the service's sessions
 *     are of type BASIC
 */
public record HttpKey(String farm, long listener, long service, Bytes key)
    implements SessionKey, Comparable<HttpKey> {
  /** A frame counts the key in one byte. */
  public static final int MAX_KEY_BYTES = 255;

  /**
   * Numbers of listeners from here on are labels: the port is what is above it, and service and
   * backend are labels too. Below it all three are positions, as Pound tells them.
   */
  public static final long FIRST_LABEL = 0x8000_0000L;

  /** The largest id a frame can carry. */
  public static final long MAX_ID = 0xFFFF_FFFFL;

  public HttpKey {
    requireId("listener", listener);
    requireId("service", service);
    if (key.length() == 0 || key.length() > MAX_KEY_BYTES) {
      throw new IllegalArgumentException(
          "a session key must have 1 to " + MAX_KEY_BYTES + " bytes, but has " + key.length());
    }
  }

  static void requireId(String what, long id) {
    if (id < 0 || id > MAX_ID) {
      throw new IllegalArgumentException(what + " must be an unsigned 32-bit number, but is " + id);
    }
  }

  /** Whether its numbers are labels; else they are positions in a pound.cfg. */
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
   * By farm, listener, service, key. Clients choose the keys: an order keeps hash tables fast when
   * they choose them so that the hashes collide.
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

  /** Says where the session is, not its key: that may be a secret. */
  @Override
  public String toString() {
    return "http " + farm + " " + listener + "/" + service + " key of " + key.length() + " bytes";
  }
}
