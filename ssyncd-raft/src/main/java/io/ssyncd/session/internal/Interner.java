package io.ssyncd.session.internal;

import io.ssyncd.session.Bytes;
import java.util.HashMap;
import java.util.Map;

/**
 * Deduplicates values that many records share: farm names, table names and backend addresses. The
 * only effect is to save memory.
 *
 * <p>Holds at most {@link #MAX_VALUES} names and as many addresses. A full cache is cleared before
 * the next value is added. Not thread-safe.
 */
public final class Interner {
  /** The maximum number of cached names, and separately of cached addresses. */
  public static final int MAX_VALUES = 4096;

  private final Map<String, String> names = new HashMap<>();
  private final Map<Bytes, Bytes> addresses = new HashMap<>();

  /** Returns the shared instance that equals {@code name}. */
  public String name(String name) {
    return intern(names, name);
  }

  /** Returns the shared instance that equals {@code address}. */
  public Bytes address(Bytes address) {
    return intern(addresses, address);
  }

  private static <T> T intern(Map<T, T> seen, T value) {
    T known = seen.get(value);
    if (known != null) {
      return known;
    }
    if (seen.size() >= MAX_VALUES) {
      seen.clear();
    }
    seen.put(value, value);
    return value;
  }
}
