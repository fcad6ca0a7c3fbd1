package io.ssyncd.node;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Predicate;

/**
 * An endpoint is ssyncd's adapter for one local store of session records: a Pound farm, HAProxy's
 * stick tables, or this host's kernel tables or maps. It provides a source that reads the records
 * and a sink that writes them. The source and the sink may share state.
 */
public interface Endpoint extends HostRecords, AutoCloseable {
  /** Returns the source that reports record changes in the local proxy or kernel. */
  SessionSource source();

  /** Returns the sink that writes records to the local proxy or kernel. */
  SessionSink sink();

  /**
   * Corrects a local record just before it is proposed or forwarded to the leader. A {@linkplain
   * io.ssyncd.table.Staleness#PROVISIONAL provisional} record must not replace the replicated
   * backend. Called on any thread. Must neither block nor take a lock that the source holds while
   * it offers a record.
   *
   * @param table the replicated state, with timestamps converted to this host's clock
   * @return the record to replicate under the same key, or empty to replicate nothing
   * @hidden
   */
  default Optional<SessionRecord> correctIfProvisional(SessionRecord local, TableView table) {
    return Optional.of(local);
  }

  /**
   * Returns a digest of the local configuration that determines which sessions can be written.
   * Returns empty if this endpoint has no such configuration. Members compare the first 64
   * characters of their digests to detect configuration differences. Never blocks.
   *
   * @hidden
   */
  default Optional<String> configurationDigest() {
    return Optional.empty();
  }

  /**
   * Tells this endpoint the digest of the leader's proxy configuration (see {@link
   * #configurationDigest}), so that {@link #readiness} can report a local configuration that
   * differs. Called repeatedly while a leader is known. Never blocks.
   *
   * @param digest empty if this member is the leader, or if the leader has no digest
   * @hidden
   */
  default void setLeaderProxyConfigDigest(Optional<String> digest) {}

  /**
   * Deletes records from the local proxy or kernel after an operator has cleared them from the
   * cluster. HAProxy and the kernel support this, but Pound does not. Called on the same thread as
   * {@link SessionSink#write}.
   *
   * @param scopes the farms, tables or maps to clear, or empty for all
   * @return the number of deleted records for each of them
   * @throws IOException if one of them cannot be cleared
   */
  default SortedMap<Scope, Integer> clear(Set<Scope> scopes)
      throws IOException, InterruptedException {
    return Collections.emptySortedMap();
  }

  /**
   * Deletes individual records from the local proxy or kernel after an operator has purged them
   * from the cluster. HAProxy and the kernel support this, but Pound does not. Called on the same
   * thread as {@link SessionSink#write}.
   *
   * @return the number of records that existed and were deleted
   * @throws IOException if a record cannot be deleted
   */
  default int forget(Collection<SessionKey> keys) throws IOException, InterruptedException {
    return 0;
  }

  /**
   * Erases what this endpoint keeps on disk about records that the cluster no longer has. Called at
   * the end of each purge, and whenever this member may have missed one. Called on the same thread
   * as {@link SessionSink#write}.
   *
   * @param table the up-to-date replicated state
   */
  default void forgetDeleted(TableView table) throws IOException, InterruptedException {}

  /**
   * Returns whether this endpoint imports ("takes in") the records of another kind of kernel table,
   * by converting them to its own format. For example, after a farm is migrated from iptables to
   * nftables, the nftables endpoint restores the farm's xt_recent records. Never blocks.
   *
   * @param other the table or map; if the result is true, a {@link WriteOrder} for this endpoint
   *     may include it
   * @hidden
   */
  default boolean takesIn(Scope other) {
    return false;
  }

  /**
   * Identifies the kernel tables that this endpoint must not report as missing, because another
   * endpoint imports their records (see {@link #takesIn}). For example, a farm that was migrated to
   * nftables no longer needs its xt_recent tables. Called once after this endpoint is opened.
   *
   * @param importedElsewhere tests whether another endpoint restores a table. It never blocks and
   *     may be called at any time.
   * @hidden
   */
  default void takenInElsewhere(Predicate<Scope> importedElsewhere) {}

  /** Returns whether a record's key is a secret that must not be displayed. Never blocks. */
  default boolean isSecret(SessionKey key) {
    return false;
  }

  /**
   * Returns a warning if the local proxy or kernel is reachable but would reject some of the
   * replicated records, and empty otherwise. While there is a warning, other members are preferred
   * as leader. Never blocks.
   *
   * @hidden
   */
  default Optional<Warning> unprepared() {
    return Optional.empty();
  }

  /**
   * Reports whether the local proxy or kernel could serve clients after a failover. An
   * implementation checks that the proxy responds, and that the required firewall rules, maps or
   * tables exist. The caller itself checks for pending writes, failed writes and rejected records.
   *
   * <p>The node's thread calls this method two to eight times a second, on leaders and followers.
   * The method must not block or iterate over the records. Its result must reflect a change on the
   * host within about two seconds.
   *
   * <p>An empty result selects the default rules. Kernel tables and maps count as ready. A proxy
   * counts as ready while it is connected, sends session events, and accepts all replicated
   * records.
   *
   * @param table the replicated records
   * @return the readiness, or empty if this endpoint has no readiness check
   */
  default Optional<Readiness> readiness(TableView table) {
    return Optional.empty();
  }

  /**
   * Reports which optional features, such as a farm's source NAT rule, are set up on this host.
   * Never blocks.
   *
   * <p>A failover to a host without such a feature would affect the clients that rely on it. A
   * member therefore counts as not ready if it lacks a feature that the leader has, or that all
   * other reachable balancers have.
   *
   * @return a map from each feature's description to whether the feature is present. A description
   *     is a noun phrase for operators, has at most 255 bytes, and is the same on all members.
   */
  default Map<String, Boolean> optionalHostFeatures() {
    return Map.of();
  }

  /**
   * Checks whether the local proxy or kernel would reject any of the replicated records. The result
   * is available as a warning from {@link #unprepared}. Called periodically. Never blocks.
   *
   * @param table the replicated records
   * @hidden
   */
  default void compare(TableView table) {}

  /**
   * Returns the local proxy's maintenance state: which backends or other parts an operator has
   * enabled or disabled. The bytes are opaque to the caller. They are passed to {@link
   * #learnMaintenance} on the other members, so that the next leader can apply the same state to
   * its proxy. Never blocks.
   *
   * @return empty if the state is unknown
   * @hidden
   */
  default Optional<Bytes> maintenance() {
    return Optional.empty();
  }

  /**
   * Tells this endpoint which backends an operator has enabled or disabled on the leader. The
   * endpoint enables and disables the same backends in the local proxy when it next writes
   * replicated records. Never blocks.
   *
   * @param leaderState the result of {@link #maintenance} on the leader
   * @hidden
   */
  default void learnMaintenance(Bytes leaderState) {}

  /**
   * Returns the state of this endpoint's bounded queues, for {@code status} and metrics. Never
   * blocks.
   */
  default List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  /**
   * Returns this endpoint's additional counters and gauges, for {@code status} and metrics. Never
   * blocks.
   */
  default List<Figure> figures() {
    return List.of();
  }

  /** Disconnects cleanly from the local proxy or kernel, without disturbing its operation. */
  @Override
  void close();
}
