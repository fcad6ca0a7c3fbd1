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

/** The replicated table as readers see it. Thread-safe; every call sees one consistent state. */
public interface TableView {
  /** The record of that key; null if there is none. */
  @Nullable SessionRecord get(SessionKey key);

  /**
   * When a record was deleted last, in milliseconds since 1970: what a host still has of it and was
   * not used since is out of date. Empty if it never was, or so long ago that this member has
   * forgotten; says nothing of what came after. Of sessions of farms it tells what operators purged
   * and cleared, of all others what was deleted, but for a clear.
   */
  default OptionalLong droppedAtMs(SessionKey key) {
    return OptionalLong.empty();
  }

  /**
   * When an operator last cleared the scope or purged any of its records, in cluster time unless a
   * view converts it; empty if there was no such command. Unlike {@link #droppedAtMs}, this is
   * replicated and survives restarts and snapshots.
   */
  default OptionalLong dropWatermarkMs(Scope scope) {
    return OptionalLong.empty();
  }

  /**
   * Whether a record that was found on a host may be a leftover copy of one that the cluster has
   * dropped. Such a record must not be adopted or merged until its client uses it again. That is
   * the case if the table lacks the key, and the record was last used no later than {@link
   * #droppedAtMs} or {@link #dropWatermarkMs}. Do not apply this check to a live event, because
   * Pound rounds its times down to whole seconds.
   *
   * @param record with the key under which it would be replicated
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
   * All records of a scope as they are, in no particular order, whatever happens to the table
   * later. The table keeps bytes, of which the list makes a record each time that it is asked for
   * one (about 0.1 us): go through it once, and keep no more of the records than is needed.
   */
  List<SessionRecord> records(Scope scope);

  /**
   * Records of a scope in groups, each of one service or whatever else a kind has its records
   * parted by; one part may have several groups. By one record of each, how many there are: a table
   * makes no records to count them.
   */
  default Map<SessionRecord, Integer> groups(Scope scope) {
    Map<SessionRecord, Integer> groups = new HashMap<>();
    records(scope).forEach(record -> groups.put(record, 1));
    return groups;
  }

  /** How many records each scope holds; scopes without any are left out. */
  SortedMap<Scope, Integer> counts();

  /** How many records of a kind there are. */
  int count(Kind kind);

  /** The feeds that operators started, by whatever member leads. */
  SortedSet<Feed> startedFeeds();

  /** The feeds that operators stopped. */
  SortedSet<Feed> stoppedFeeds();

  /** The epoch of the newest OPEN; 0 before the first. */
  long epoch();

  /** The ingester of the newest OPEN; null before the first. */
  @Nullable String ingester();

  /** The index of the last entry that was applied. */
  long appliedIndex();

  /** The digest of all that is replicated, see {@link TableDigest}: 16 hexadecimal digits. */
  String digest();

  /** The digest of the records of one scope. */
  String digest(Scope scope);
}
