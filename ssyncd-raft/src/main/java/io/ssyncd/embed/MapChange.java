package io.ssyncd.embed;

import java.util.Optional;

/**
 * A committed change of one entry.
 *
 * @param before the previous value, or empty if the entry is new
 * @param after the new value, or empty if the entry was removed or has expired
 */
public record MapChange<K, V>(K key, Optional<V> before, Optional<V> after) {}
