package io.ssyncd.table;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/** A read-only view of the replicated state. Thread-safe; each call sees one consistent state. */
public interface TableView {
  /** Returns the record with the given key, or null if there is none. */
  @Nullable SessionRecord get(SessionKey key);

  /**
   * Returns when a record was last deleted, in milliseconds since 1970, even if it was re-created
   * since. A local copy that has not been used since that time is stale. Empty if this member
   * remembers no deletion. For Pound sessions, only purges and clears by an operator count. For
   * other kinds, every deletion counts except a clear.
   */
  default OptionalLong droppedAtMs(SessionKey key) {
    return OptionalLong.empty();
  }

  /**
   * Returns when an operator last cleared the farm, table or map or purged any of its records, or
   * empty if that never happened. The time is in milliseconds by the cluster's clock, unless an
   * implementation converts it to this host's clock. Unlike {@link #droppedAtMs}, the value is
   * replicated and survives restarts and snapshots.
   */
  default OptionalLong dropWatermarkMs(Scope scope) {
    return OptionalLong.empty();
  }

  /**
   * Returns whether a record found in the local Pound or kernel may be a stale copy of a deleted
   * record. That is the case if the key is not in the replicated state, and the record was last
   * used no later than {@link #droppedAtMs} or {@link #dropWatermarkMs}. Such a record must not be
   * replicated until its client uses it again. Do not apply this check to a live event, because
   * Pound rounds its times down to whole seconds.
   *
   * @param record the local record, with the key under which it would be replicated
   */
  default boolean isLeftover(SessionRecord record) {
    SessionKey key = record.key();
    long droppedMs =
        Math.max(
            droppedAtMs(key).orElse(Long.MIN_VALUE),
            dropWatermarkMs(key.scope()).orElse(Long.MIN_VALUE));
    return record.usedMs() <= droppedMs && get(key) == null;
  }

  /**
   * Returns an unordered point-in-time view of the records of one farm, table or map. Every access
   * decodes a record (about 0.1 microseconds), so iterate once and retain only the records you
   * need.
   */
  List<SessionRecord> records(Scope scope);

  /**
   * Counts the records of one farm, table or map in groups, where possible without decoding every
   * record. The result maps one representative record of each group to the group's size. All
   * sessions of a group belong to the same Pound service, but one service may have several groups.
   */
  default Map<SessionRecord, Integer> groups(Scope scope) {
    Map<SessionRecord, Integer> groups = new HashMap<>();
    records(scope).forEach(record -> groups.put(record, 1));
    return groups;
  }

  /** Returns the record count of each non-empty farm, table and map. */
  SortedMap<Scope, Integer> counts();

  /** Returns the number of records of the given kind. */
  int count(Kind kind);

  /**
   * Returns the feeds (farms, or groups of tables or maps) whose replication an operator has
   * started. The set survives leader changes.
   */
  SortedSet<Feed> startedFeeds();

  /**
   * Returns the feeds (farms, or groups of tables or maps) whose replication an operator has
   * stopped.
   */
  SortedSet<Feed> stoppedFeeds();

  /**
   * Returns the current epoch, which identifies the period in which one leader may commit records.
   * The value is the log index of the last applied OPEN entry or completed restore, or 0 if there
   * is none.
   */
  long epoch();

  /**
   * Returns the member whose record changes are accepted in the current epoch, or null if there is
   * none.
   */
  @Nullable String ingester();

  /** Returns the index of the last applied log entry. */
  long appliedIndex();

  /**
   * Returns the digest of the whole replicated state as 16 hexadecimal digits; see {@link
   * TableDigest}.
   */
  String digest();

  /** Returns the digest of the records of one farm, table or map. */
  String digest(Scope scope);
}
