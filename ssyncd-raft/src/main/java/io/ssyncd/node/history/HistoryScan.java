package io.ssyncd.node.history;

import io.ssyncd.log.Entry;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Replays Raft log entries in order and collects the changes to selected records. */
final class HistoryScan {
  private final Predicate<SessionKey> who;
  private final Aliases aliases;
  private final int mostRecords;
  private final int mostChanges;
  private final Collection<SessionKey> held;

  /** The change history of each matching record, by canonical key. */
  private final Map<SessionKey, RecordTrack> tracks = new LinkedHashMap<>();

  private Fence fence = new Fence(1);
  private boolean whole = true;
  private boolean more;

  /** The matching records read so far from a snapshot restore; null outside a restore. */
  private @Nullable Map<SessionKey, SessionRecord> restoring;

  private @Nullable UUID restore;

  /**
   * @param who selects the records by key
   * @param held the matching keys that are currently in the replicated state
   */
  HistoryScan(
      Predicate<SessionKey> who,
      Aliases aliases,
      Collection<SessionKey> held,
      int mostRecords,
      int mostChanges) {
    this.who = who;
    this.aliases = aliases;
    this.held = held;
    this.mostRecords = mostRecords;
    this.mostChanges = mostChanges;
    begin(1);
  }

  /**
   * Discards all collected changes and restarts the scan, because the available log begins at
   * {@code index}.
   */
  void begin(long index) {
    fence = new Fence(index);
    whole = index <= 1;
    more = false;
    restoring = null;
    forget();
  }

  private void forget() {
    tracks.clear();
    for (SessionKey key : held) {
      RecordTrack track = track(key);
      if (track != null) {
        track.isHeldBy(key);
      }
    }
  }

  void entry(long index, long atMs, Entry entry) {
    if (entry instanceof Entry.Batch batch) {
      batch(index, atMs, batch);
    } else if (entry instanceof Entry.Open open) {
      if (fence.passes(open.request())) {
        fence.opened(index, open.ingester());
      }
    } else if (entry instanceof Entry.Command command) {
      if (fence.passes(command.request())
          && command.operation() instanceof Entry.Operation.Clear clear) {
        clear(index, atMs, clear.kind(), clear.scope());
      }
    } else if (entry instanceof Entry.Restore step) {
      restore(index, atMs, step);
    } else if (entry instanceof Entry.Purge purge) {
      for (Mutation mutation : purge.deletes()) {
        if (mutation instanceof Mutation.Delete delete) {
          note(delete.key(), new RecordChange(index, atMs, RecordChange.What.DELETE, null));
        }
      }
    }
  }

  private void batch(long index, long atMs, Entry.Batch batch) {
    if (fence.refutes(batch)) {
      forget();
    }
    if (!fence.passes(batch)) {
      return;
    }
    for (Mutation mutation : batch.mutations()) {
      if (mutation instanceof Mutation.Put put) {
        SessionRecord record = put.session();
        note(record.key(), new RecordChange(index, atMs, RecordChange.What.PUT, record));
      } else if (mutation instanceof Mutation.Delete delete) {
        note(delete.key(), new RecordChange(index, atMs, RecordChange.What.DELETE, null));
      } else {
        clear(index, atMs, mutation.scope().kind(), mutation.scope());
      }
    }
  }

  private void note(SessionKey key, RecordChange change) {
    if (who.test(key)) {
      RecordTrack track = track(key);
      if (track != null) {
        track.changed(key, change);
      }
    }
  }

  private @Nullable RecordTrack track(SessionKey key) {
    SessionKey common = aliases.key(key);
    RecordTrack track = tracks.get(common);
    if (track == null) {
      if (tracks.size() >= mostRecords) {
        more = true;
        return null;
      }
      track = new RecordTrack(key, aliases, mostChanges, whole);
      tracks.put(common, track);
    }
    return track;
  }

  private void clear(long index, long atMs, Kind kind, @Nullable Scope scope) {
    tracks.forEach(
        (key, track) -> {
          Scope its = key.scope();
          if (its.kind() == kind && (scope == null || scope.equals(its))) {
            track.replaced(new RecordChange(index, atMs, RecordChange.What.CLEAR, null));
          }
        });
  }

  private void restore(long index, long atMs, Entry.Restore entry) {
    Entry.RestoreStep step = entry.step();
    if (step instanceof Entry.RestoreStep.Begin) {
      if (!entry.request().equals(restore)) {
        restore = entry.request();
        restoring = new HashMap<>();
      }
      return;
    }
    Map<SessionKey, SessionRecord> brought = restoring;
    if (brought == null || !entry.request().equals(restore)) {
      return; // Entries of a restore that began before the log's first index, or that was
              // superseded, were
      // skipped above.
    }
    if (step instanceof Entry.RestoreStep.Part part) {
      for (Mutation mutation : part.records()) {
        if (mutation instanceof Mutation.Put put && who.test(put.session().key())) {
          brought.put(aliases.key(put.session().key()), put.session());
        }
      }
      return;
    }
    restoring = null;
    if (step instanceof Entry.RestoreStep.End) {
      restored(index, atMs, brought);
    }
  }

  /**
   * Adds the restored values to the histories. The real restore keeps records that changed after
   * the save, but the log alone does not show which.
   */
  private void restored(long index, long atMs, Map<SessionKey, SessionRecord> brought) {
    fence.opened(index, null);
    brought.values().forEach(saved -> track(saved.key()));
    tracks.forEach(
        (key, track) -> {
          SessionRecord saved = brought.get(key);
          if (saved != null || track.now() != null) {
            track.replaced(new RecordChange(index, atMs, RecordChange.What.RESTORED, saved));
          }
        });
  }

  boolean more() {
    return more;
  }

  List<RecordHistory> end() {
    List<RecordHistory> all = new ArrayList<>();
    tracks.values().forEach(track -> all.addAll(track.end()));
    return all;
  }
}
