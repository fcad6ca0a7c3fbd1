/**
 * Stores records as bytes in a few large arrays, so that the garbage collector does not trace each
 * record. Start with {@link PackedMap}. This package is internal.
 *
 * <p>Keys are hashed with SipHash and a per-process secret, because clients choose the keys and
 * must not be able to cause collisions. Every access decodes a new record object, so callers should
 * iterate once and retain only keys. While a view exists, the heap may hold two copies of each
 * changed array. Off-heap memory would gain nothing, because byte arrays are cheap for the garbage
 * collector.
 *
 * <p>With records as objects in a {@code HashMap}, garbage collection took a third of the daemon's
 * CPU time, and all members paused together to resize the map.
 */
@NullMarked
package io.ssyncd.table.packed;

import org.jspecify.annotations.NullMarked;
