package io.ssyncd.session;

/**
 * The identity of a record that the cluster keeps as bytes: what they mean is known to the source
 * and the sink of its kind alone.
 *
 * @param scope where it belongs; of a kind that is {@linkplain Kind#isReadByAll not read by all}
 * @param key 1 to {@value #MAX_KEY_BYTES} bytes
 */
public record OpaqueKey(Scope scope, Bytes key) implements SessionKey, Comparable<OpaqueKey> {
  /** A record counts its key in one byte. */
  public static final int MAX_KEY_BYTES = 255;

  public OpaqueKey {
    if (scope.kind().isReadByAll()) {
      throw new IllegalArgumentException(
          scope
              + " needs a Pound session key or an xt_recent address as its key, not an OpaqueKey");
    }
    if (key.length() == 0 || key.length() > MAX_KEY_BYTES) {
      throw new IllegalArgumentException(
          "a key must have 1 to " + MAX_KEY_BYTES + " bytes, but has " + key.length());
    }
  }

  @Override
  public Kind kind() {
    return scope.kind();
  }

  @Override
  public String scopeName() {
    return scope.name();
  }

  /** By scope and key; for the reason that {@link HttpKey#compareTo} gives. */
  @Override
  public int compareTo(OpaqueKey other) {
    int order = scope.compareTo(other.scope);
    return order != 0 ? order : key.compareTo(other.key);
  }

  @Override
  public int order(SessionKey other) {
    return other instanceof OpaqueKey that ? compareTo(that) : kind().compareTo(other.kind());
  }

  /** Says where the record is, not its key: that may be a secret. */
  @Override
  public String toString() {
    return scope + " key of " + key.length() + " bytes";
  }
}
