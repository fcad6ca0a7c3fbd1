package io.ssyncd.haproxy.override;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** The entries of one version of a file, as hashes of eight bytes each. Immutable. */
final class MapDigest {
  /** The low bits of an entry identify its value, and the other 44 its key. */
  private static final long VALUE_MASK = (1 << 20) - 1;

  /** Sorted, so that the entries of one key are adjacent. */
  private final long[] entries;

  private MapDigest(long[] entries) {
    this.entries = entries;
    Arrays.sort(entries);
  }

  /** Returns null if HAProxy may read the text differently, or if it has too many entries. */
  static @Nullable MapDigest parse(String contents, boolean acl) {
    LongStream.Builder hashes = LongStream.builder();
    AtomicInteger count = new AtomicInteger();
    boolean parsed =
        MapFile.scan(
            contents,
            acl,
            (key, value) -> {
              if (count.incrementAndGet() <= MapStates.MAX_ENTRIES) {
                hashes.add(hash(key, value));
              }
            });
    return parsed && count.get() <= MapStates.MAX_ENTRIES
        ? new MapDigest(hashes.build().toArray())
        : null;
  }

  int size() {
    return entries.length;
  }

  /** Returns the {@link #hashes} of the key's entries. */
  Set<Long> entriesOf(String key) {
    long prefix = hash(key) & ~VALUE_MASK;
    Set<Long> found = new HashSet<>();
    for (int i = -Arrays.binarySearch(entries, prefix) - 1;
        i < entries.length && (entries[i] & ~VALUE_MASK) == prefix;
        i++) {
      found.add(entries[i]);
    }
    return found;
  }

  /** Avoids a stream, like {@link Occurrence#valuesOf}. */
  static Set<Long> hashes(String key, List<String> values) {
    Set<Long> hashes = new HashSet<>();
    for (String value : values) {
      hashes.add(hash(key, value));
    }
    return hashes;
  }

  /** The result is odd, so a search for the key's bits alone ends before its first entry. */
  private static long hash(String key, String value) {
    return (hash(key) & ~VALUE_MASK) | (hash(value) & VALUE_MASK) | 1;
  }

  /** State files contain these hashes, so the function must not change. */
  static long hash(String text) {
    long hash = text.length();
    for (int i = 0; i < text.length(); i++) {
      hash = (hash * 257 + text.charAt(i)) * 0x9E3779B97F4A7C15L;
      hash ^= hash >>> Integer.SIZE;
    }
    return hash;
  }
}
