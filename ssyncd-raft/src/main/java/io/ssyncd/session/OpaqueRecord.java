package io.ssyncd.session;

/**
 * A record that the cluster keeps as bytes. Immutable.
 *
 * @param key the record's identity
 * @param usedMs when it was used last: wall-clock milliseconds since 1970
 * @param value what the source and the sink of its kind make of it, 0 to {@value #MAX_VALUE_BYTES}
 *     bytes; times in it count from {@code usedMs}, or they would be wrong by another host's clock
 */
public record OpaqueRecord(OpaqueKey key, long usedMs, Bytes value) implements SessionRecord {
  /** The longest value. */
  public static final int MAX_VALUE_BYTES = 16 * 1024;

  public OpaqueRecord {
    if (value.length() > MAX_VALUE_BYTES) {
      throw new IllegalArgumentException(
          "a value must have at most " + MAX_VALUE_BYTES + " bytes, but has " + value.length());
    }
  }

  @Override
  public OpaqueRecord withKey(SessionKey equal) {
    return new OpaqueRecord((OpaqueKey) equal, usedMs, value);
  }

  /** The same, used so many milliseconds later, but not before 1970. */
  @Override
  public OpaqueRecord later(long ms) {
    return ms == 0 ? this : new OpaqueRecord(key, Math.max(0, usedMs + ms), value);
  }

  @Override
  public boolean sameTarget(SessionRecord other) {
    return other instanceof OpaqueRecord that && value.equals(that.value);
  }

  /** Says where the record is, not what is in it. */
  @Override
  public String toString() {
    return key + " with " + value.length() + " bytes";
  }
}
