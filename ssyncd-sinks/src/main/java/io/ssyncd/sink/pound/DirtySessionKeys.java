package io.ssyncd.sink.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pound.PoundFarm;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the keys of a farm's sessions that may differ between Pound and the replicated state
 * (dirty sessions). A write to Pound then compares only those sessions. A key may name its service
 * by stable ID, as the replicated state does, or by position in pound.cfg, as Pound does. Beyond
 * {@value #MAX_KEYS} keys, all sessions count as dirty. Thread-safe.
 */
final class DirtySessionKeys {
  static final int MAX_KEYS = 65_536;

  private final String farm;
  private Set<HttpKey> keys = new HashSet<>();
  private boolean allDirty = true;

  /** Creates a tracker in which all sessions start out dirty. */
  DirtySessionKeys(String farm) {
    this.farm = farm;
  }

  /**
   * Marks the sessions that a log entry added or updated as dirty, so that the next write compares
   * them with Pound's sessions. Deletions are ignored, because ssyncd cannot delete a session from
   * Pound.
   *
   * @param mutations the entry's changes; an empty list marks all sessions as dirty
   */
  synchronized void onMutationsApplied(List<Mutation> mutations) {
    if (mutations.isEmpty()) {
      markAllDirty();
    }
    for (Mutation mutation : mutations) {
      if (allDirty) {
        return;
      }
      if (mutation instanceof Mutation.Put put
          && put.session().key() instanceof HttpKey key
          && key.farm().equals(farm)) {
        add(key);
      }
    }
  }

  synchronized void add(HttpKey key) {
    if (!allDirty) {
      keys.add(key);
      if (keys.size() > MAX_KEYS) {
        markAllDirty();
      }
    }
  }

  synchronized void markAllDirty() {
    allDirty = true;
    keys = new HashSet<>();
  }

  /** Returns and clears the dirty keys. Returns null if all sessions are dirty. */
  synchronized @Nullable Set<HttpKey> drain() {
    Set<HttpKey> taken = allDirty ? null : keys;
    allDirty = false;
    keys = new HashSet<>();
    return taken;
  }

  /**
   * Marks sessions for comparison with Pound again, because the write that should have updated them
   * failed.
   *
   * @param drainedKeys the keys that {@link #drain} returned for that write, or null for all
   *     sessions
   */
  synchronized void markDirtyAgain(@Nullable Set<HttpKey> drainedKeys) {
    if (drainedKeys == null) {
      markAllDirty();
    } else {
      drainedKeys.forEach(this::add);
    }
  }

  /**
   * Returns the replicated sessions for the given keys. If a key identifies its service by position
   * in pound.cfg, the equivalent key with the service's stable ID is looked up too. A session may
   * be replicated under either key.
   */
  static List<SessionRecord> lookUpRecords(
      Set<HttpKey> keys, TableView table, @Nullable PoundFarm farm) {
    List<SessionRecord> records = new ArrayList<>(keys.size());
    for (HttpKey key : keys) {
      SessionRecord record = table.get(key);
      if (record != null) {
        records.add(record);
      }
      if (farm != null && !key.isLabelled()) {
        farm.labelled(key)
            .filter(labelled -> !keys.contains(labelled))
            .map(table::get)
            .ifPresent(records::add);
      }
    }
    return records;
  }
}
