package io.ssyncd.node.history;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Collects the changes to one record, under any of its keys, during a scan of the Raft log. */
final class RecordTrack {
  private final Aliases aliases;
  private final int most;

  /** The keys under which the replicated state currently holds this record. */
  private final List<SessionKey> held = new ArrayList<>();

  /** The keys under which the record exists at the current position of the log scan. */
  private final Set<SessionKey> keys = new HashSet<>();

  private final Deque<RecordChange> changes = new ArrayDeque<>();
  private long older;
  private SessionKey key;
  private boolean known;
  private boolean certain;
  private @Nullable SessionRecord now;
  private @Nullable RecordChange origin;

  /**
   * @param key any one of the record's keys
   * @param most the maximum number of changes to keep
   * @param fromTheBeginning whether the log starts at index 1, so that the record is known to be
   *     absent initially
   */
  RecordTrack(SessionKey key, Aliases aliases, int most, boolean fromTheBeginning) {
    this.key = key;
    this.aliases = aliases;
    this.most = most;
    this.known = fromTheBeginning;
  }

  void isHeldBy(SessionKey its) {
    held.add(its);
  }

  /** Records a put or delete of one of the record's keys. */
  void changed(SessionKey its, RecordChange change) {
    if (change.record() != null) {
      keys.add(its);
      key = its;
    } else {
      keys.remove(its);
    }
    if (change.record() != null || keys.isEmpty()) {
      changed(change); // A delete is ignored if the record still exists under another key.
    }
  }

  /** Records a clear or a snapshot restore, which affects all of the record's keys. */
  void replaced(RecordChange change) {
    keys.clear();
    SessionRecord after = change.record();
    if (after != null) {
      keys.add(after.key());
      key = after.key();
    }
    changed(change);
  }

  private void changed(RecordChange change) {
    SessionRecord before = now;
    SessionRecord after = change.record();
    boolean gone = change.what() != RecordChange.What.PUT && known && before == null;
    if (gone && after == null) {
      return; // Deletions of an absent record were skipped above, so this change takes effect.
    }
    now = after;
    if (after == null) {
      origin = null;
    } else if (before == null || !isSamePlace(before, after)) {
      origin = change;
      certain = known;
    }
    known = true;
    if (changes.size() == most) {
      changes.removeFirst();
      older++;
    }
    changes.addLast(change);
  }

  /**
   * Returns the record's value at the current position of the log scan, or null if absent or
   * unknown.
   */
  @Nullable SessionRecord now() {
    return now;
  }

  private boolean isSamePlace(SessionRecord before, SessionRecord after) {
    return aliases.record(before).sameTarget(aliases.record(after));
  }

  /**
   * Returns one history for each key under which the record currently exists, or a single history
   * if it was deleted.
   */
  List<RecordHistory> end() {
    List<RecordChange> all = new ArrayList<>(changes);
    boolean sure = origin != null && certain;
    return (held.isEmpty() ? List.of(key) : held)
        .stream().map(its -> new RecordHistory(its, all, older, origin, sure)).toList();
  }
}
