package io.ssyncd.session;

import org.jspecify.annotations.Nullable;

/**
 * Identifies a record that the cluster stores as uninterpreted bytes, such as an nftables element.
 * Only the code that reads and restores that kind of record decodes the bytes.
 *
 * @param scope the map or table of the record; its kind must not be {@code HTTP} or {@code RECENT}
 * @param key 1 to {@value #MAX_KEY_BYTES} bytes
 */
public record OpaqueKey(Scope scope, Bytes key) implements SessionKey, Comparable<OpaqueKey> {
  /** The record encoding stores the key length in one byte. */
  public static final int MAX_KEY_BYTES = 255;

  public OpaqueKey {
    if (scope.kind().hasOwnEncoding()) {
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

  /**
   * Orders by scope and key. Comparable keys keep a {@code HashMap} fast even if clients choose
   * keys with colliding hashes.
   */
  @Override
  public int compareTo(OpaqueKey other) {
    int order = scope.compareTo(other.scope);
    return order != 0 ? order : key.compareTo(other.key);
  }

  @Override
  public int order(SessionKey other) {
    return other instanceof OpaqueKey that ? compareTo(that) : kind().compareTo(other.kind());
  }

  // These two methods are written out for speed; see the package documentation.
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof OpaqueKey that && key.equals(that.key) && scope.equals(that.scope);
  }

  @Override
  public int hashCode() {
    return scope.hashCode() * 31 + key.hashCode();
  }

  /** Omits the key bytes, because they may be a secret. */
  @Override
  public String toString() {
    return scope + " key of " + key.length() + " bytes";
  }
}
