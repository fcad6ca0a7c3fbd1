package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.table.Staleness;
import org.jspecify.annotations.Nullable;

/**
 * What the cluster has for one key, as far as this member knows. An event that has not happened, or
 * is forgotten, has the time {@link Staleness#NEVER}. The times are set only if there is no entry.
 *
 * @param entry the unexpired record with all uncommitted changes, in the layout of the local table
 * @param current false while a new daemon has only its own log, which may be older than HAProxy
 * @param droppedMs the key's last deletion, whatever its cause
 * @param purgedMs the last purge of the key or clear of its table
 * @param evictedUpToMs the latest use of any record that the table has evicted
 * @param voided whether a deletion has just ended the uncommitted changes
 */
public record Replicated(
    @Nullable StickEntry entry,
    boolean current,
    long droppedMs,
    long purgedMs,
    long evictedUpToMs,
    boolean voided) {

  public static Replicated of(@Nullable StickEntry entry, boolean current) {
    return new Replicated(entry, current, Staleness.NEVER, Staleness.NEVER, Staleness.NEVER, false);
  }

  /** Returns whether a purge or a clear command has followed the version's last use. */
  public boolean hasPurged(StickEntry version) {
    return version.usedMs() <= purgedMs;
  }

  /**
   * Returns whether the record's absence says nothing about a version, because the table was full.
   */
  boolean hasEvicted(StickEntry version) {
    long usedMs = version.usedMs() - LocalEntry.TIME_TOLERANCE_MS;
    return version.usedMs() != StickEntry.UNKNOWN_TIME
        && usedMs <= evictedUpToMs
        && usedMs > droppedMs
        && usedMs > purgedMs;
  }
}
