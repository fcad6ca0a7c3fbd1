package io.ssyncd.table;

import io.ssyncd.log.entry.RecordCodec;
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
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A read-only view of the replicated state. Thread-safe; each call sees one consistent state,
 * except for {@link #visitExpiryCandidates}.
 */
public interface TableView {
  /** Returns the record with the given key, or null if there is none. */
  @Nullable SessionRecord get(SessionKey key);

  /**
   * Returns when the record with this key was last deleted, in milliseconds since 1970, or empty if
   * this member remembers no deletion. Re-creating the record does not reset the time. The time is
   * an input of {@link Staleness}.
   *
   * <p>For a Pound session, only deletions by the {@code purge} and {@code clear} commands are
   * remembered. For other records, all deletions are remembered except those by the {@code clear}
   * command.
   *
   * @hidden
   */
  default OptionalLong droppedAtMs(SessionKey key) {
    return OptionalLong.empty();
  }

  /**
   * Like {@link #droppedAtMs}, but only for purges.
   *
   * @hidden
   */
  default OptionalLong purgedAtMs(SessionKey key) {
    return OptionalLong.empty();
  }

  /**
   * Returns the log index of the last purge or clear, or 0.
   *
   * @hidden
   */
  default long lastDeletionIndex() {
    return 0;
  }

  /**
   * Returns whether a purge of the key, or a clear of its table, follows the given log index.
   *
   * @hidden
   */
  default boolean isOvertaken(SessionKey key, long basisIndex) {
    return false;
  }

  /**
   * Returns when an operator last cleared the farm, table or map, or purged a record that its proxy
   * cannot delete. Returns empty if neither has happened.
   *
   * <p>The time is on the clock of this view's records. It is replicated, so it survives restarts
   * and snapshots, unlike {@link #droppedAtMs}.
   *
   * @hidden
   */
  default OptionalLong clearedOrPurgedAtMs(Scope scope) {
    return OptionalLong.empty();
  }

  /**
   * Returns the latest use of any record that the table has {@linkplain
   * io.ssyncd.session.Mutation.Delete#evicted evicted} since it was last empty. The absence of an
   * older record is therefore no sign of its deletion. The time is replicated.
   *
   * @hidden
   */
  default OptionalLong evictedUpToMs(Scope scope) {
    return OptionalLong.empty();
  }

  /**
   * Returns whether a record in a local proxy or the kernel may be a stale copy of a deleted
   * record. Such a record must not be replicated until its client uses it again; see {@link
   * Staleness}.
   *
   * <p>Do not use this check for a session event that Pound has just sent. Pound rounds its times
   * down to whole seconds, so a new session could appear stale.
   *
   * @param record the local record, with the key under which it would be replicated
   * @hidden
   */
  default boolean isStaleCopyOfDeletedRecord(SessionRecord record) {
    return Staleness.of(this, record.key(), Staleness.Use.at(record.usedMs())).isLeftover();
  }

  /**
   * Returns an unordered point-in-time view of the records of one farm, table or map. Every access
   * decodes a record (about 0.1 microseconds), so iterate once and retain only the records you
   * need.
   *
   * @param scope the farm, table or map
   */
  List<SessionRecord> records(Scope scope);

  /**
   * Divides the records of one farm, table or map into groups, and counts each group. An
   * implementation can do this without decoding every record. All Pound sessions in a group belong
   * to the same service, but a service may be split into several groups.
   *
   * @param scope the farm, table or map
   * @return a map from one representative record of each group to the group's size
   * @hidden
   */
  default Map<SessionRecord, Integer> groups(Scope scope) {
    Map<SessionRecord, Integer> groups = new HashMap<>();
    records(scope).forEach(record -> groups.put(record, 1));
    return groups;
  }

  /**
   * Counts the records of one farm, table or map by target. The target of a Pound session is its
   * service and backend, and that of an nftables element is its type, value and timeout. All
   * entries of an xt_recent table have the same target. Each custom record counts as its own
   * target.
   *
   * <p>A member keeps these counts current as it applies log entries. The call reads the records
   * only if they are custom records, or have exceeded 4,096 targets.
   *
   * @return the counts by template: a record that has the target, but a blank client key and time
   * @hidden
   */
  default Map<SessionRecord, Integer> countsByTarget(Scope scope) {
    Map<SessionRecord, Integer> counts = new HashMap<>();
    records(scope).forEach(record -> counts.merge(RecordCodec.templateOf(record), 1, Integer::sum));
    return counts;
  }

  /**
   * Visits the records whose last use plus lifetime is {@code nowMs} or earlier. Other records may
   * be visited too, so the visitor must check each one. If the state changes during the call, a
   * record may be visited twice, or only by the next call.
   *
   * <p>On a member, the cost depends on how many deadlines have passed since the previous call. The
   * first call, and a call with a shorter lifetime than before, read all records.
   *
   * @param lifetimeMs gives the lifetime for a template of {@link #countsByTarget}: zero or more,
   *     or {@link Long#MAX_VALUE} if such records never expire
   * @param visitor returns false to stop; it is called without holding a lock
   * @hidden
   */
  default void visitExpiryCandidates(
      Scope scope,
      long nowMs,
      ToLongFunction<SessionRecord> lifetimeMs,
      Predicate<SessionRecord> visitor) {
    for (SessionRecord record : records(scope)) {
      if (!visitor.test(record)) {
        return;
      }
    }
  }

  /** Returns the record count of each non-empty farm, table and map. */
  SortedMap<Scope, Integer> counts();

  /** Returns the number of records of the given kind. */
  int count(Kind kind);

  /**
   * Returns the feeds (farms, or groups of tables or maps) whose replication an operator has
   * started. The set survives leader changes.
   *
   * @hidden
   */
  SortedSet<Feed> startedFeeds();

  /**
   * Returns the feeds (farms, or groups of tables or maps) whose replication an operator has
   * stopped.
   *
   * @hidden
   */
  SortedSet<Feed> stoppedFeeds();

  /**
   * Returns the current epoch, which identifies the period in which one leader may commit records.
   * An epoch starts with a leader's OPEN log entry, or when a backup restore completes. The epoch's
   * number is the log index of that entry, or 0 before the first epoch.
   *
   * @hidden
   */
  long epoch();

  /**
   * Returns the only member from which the cluster currently accepts record changes, or null if
   * there is none. That member is the leader whose first log entry (OPEN) started the current
   * {@link #epoch}.
   *
   * @hidden
   */
  @Nullable String ingester();

  /** Returns the index of the last applied log entry. */
  long appliedIndex();

  /**
   * Returns whether this view is also used without a quorum. Its records may then be uncommitted,
   * or older than those in the local proxy.
   *
   * @hidden
   */
  default boolean isLastKnown() {
    return false;
  }

  /**
   * Returns whether the records' ages rest on wall clocks, because this member has reached no copy
   * of the cluster time since its host booted.
   *
   * @hidden
   */
  default boolean hasGuessedTimes() {
    return false;
  }

  /**
   * Returns how far a kind's stored times are ahead of those in this view. That changes when a
   * guess is corrected.
   *
   * @hidden
   */
  default long storedTimeAheadMs(Kind kind) {
    return 0;
  }

  /**
   * Returns the digest of the whole replicated state as 16 hexadecimal digits; see {@code
   * TableDigest}.
   */
  String digest();

  /**
   * Returns the digest of the records of one farm, table or map.
   *
   * @param scope the farm, table or map
   */
  String digest(Scope scope);
}
