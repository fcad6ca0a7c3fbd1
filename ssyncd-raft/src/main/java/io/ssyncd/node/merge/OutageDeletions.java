package io.ssyncd.node.merge;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Keeps a restarted member from forwarding records that the cluster deleted during its outage. The
 * replica remembers neither Pound's ordinary deletions nor those that a snapshot has skipped.
 * Thread-safe.
 */
final class OutageDeletions {
  private static final int MAX_KEYS = 65_536;

  /** A use this shortly before the daemon's start counts as current traffic. */
  private static final long CURRENT_USE_MS = 2500;

  private final MemberRuntime runtime;
  private final long startedNanos;
  private final long upToDateIndex;

  /** The log index of each Pound session's last deletion, oldest first. */
  private final Map<SessionKey, Long> indexByKey = new LinkedHashMap<>();

  private boolean overflowed;
  private boolean skippedEntries;

  /**
   * @param upToDateIndex the log index at which the previous daemon was last up to date
   */
  OutageDeletions(MemberRuntime runtime, long upToDateIndex) {
    this.runtime = runtime;
    this.startedNanos = runtime.nanoTime();
    this.upToDateIndex = upToDateIndex;
  }

  synchronized void onBatchApplied(long index, Entry.Batch batch) {
    for (Mutation mutation : batch.mutations()) {
      if (mutation instanceof Mutation.Delete delete && delete.key().kind().isProxy()) {
        indexByKey.remove(delete.key());
        indexByKey.put(delete.key(), index);
        if (indexByKey.size() > MAX_KEYS) {
          Iterator<Long> oldest = indexByKey.values().iterator();
          overflowed |= oldest.next() > upToDateIndex;
          oldest.remove();
        }
      }
    }
  }

  synchronized void onSnapshotRestored(long index) {
    skippedEntries |= index > upToDateIndex;
  }

  /** Returns whether the record precedes the daemon's start, and may have been deleted since. */
  synchronized boolean mayInclude(SessionRecord record) {
    Kind kind = record.key().kind();
    long ageMs = runtime.hostClock().recordTimeMillis(kind) - record.usedMs();
    long uptimeMs = TimeUnit.NANOSECONDS.toMillis(runtime.nanoTime() - startedNanos);
    if (ageMs <= uptimeMs + CURRENT_USE_MS) {
      return false;
    }
    if (kind.isProxy()) {
      return skippedEntries || overflowed || indexByKey.containsKey(record.key());
    }
    // HAProxy's endpoint compares each entry with its base instead.
    return skippedEntries && !kind.isHeldByProcess();
  }
}
