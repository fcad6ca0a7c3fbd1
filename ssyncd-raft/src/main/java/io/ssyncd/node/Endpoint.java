package io.ssyncd.node;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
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
 * The connection to one local Pound farm, or to this host's kernel tables or maps. It provides the
 * source that reads records and the sink that writes them, which may share state.
 */
public interface Endpoint extends HostRecords, AutoCloseable {
  /** Returns the source that reports record changes in the local proxy or kernel. */
  SessionSource source();

  /** Returns the sink that writes records to the local proxy or kernel. */
  SessionSink sink();

  /**
   * Returns a digest of the local configuration that determines which sessions can be written, or
   * empty if there is none. Members compare the first 64 characters to detect configuration
   * differences. Never blocks.
   */
  default Optional<String> configurationDigest() {
    return Optional.empty();
  }

  /**
   * Passes the leader's {@link #configurationDigest} to this endpoint, repeatedly, for {@link
   * #readiness}. It is not called while no leader is known. Never blocks.
   *
   * @param digest empty if this member is the leader, or if the leader has no digest
   */
  default void learnLeadersConfiguration(Optional<String> digest) {}

  /**
   * Deletes local records after an operator has cleared them from the cluster. Kernel tables
   * support this, but Pound does not. Called on the thread that writes the sink.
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
   * Deletes individual local records after an operator has purged them from the cluster. Kernel
   * tables support this, but Pound does not. Called on the thread that writes the sink.
   *
   * @return the number of records that existed and were deleted
   * @throws IOException if a record cannot be deleted
   */
  default int forget(Collection<SessionKey> keys) throws IOException, InterruptedException {
    return 0;
  }

  /**
   * Returns whether this endpoint converts and writes the records of {@code other}, a table or map
   * of a different record kind. For example, after a farm's migration, the nftables endpoint writes
   * the farm's xt_recent records. If so, a {@link WriteOrder} for this endpoint may include that
   * table or map. Never blocks.
   */
  default boolean takesIn(Scope other) {
    return false;
  }

  /**
   * Tells this endpoint how to recognise tables that a different local endpoint restores, as the
   * nftables endpoint does with xt_recent tables after a migration. This endpoint should not report
   * such tables as missing. Called once after this endpoint is opened.
   *
   * @param importedElsewhere tests whether another local endpoint {@linkplain #takesIn converts and
   *     writes} a table's records on promotion. The predicate may be called at any time and never
   *     blocks
   */
  default void takenInElsewhere(Predicate<Scope> importedElsewhere) {}

  /** Returns whether a record's key is a secret that must not be displayed. Never blocks. */
  default boolean isSecret(SessionKey key) {
    return false;
  }

  /**
   * Returns a warning if the local proxy or kernel is reachable, but would reject some records that
   * belong there. Otherwise returns empty. A warning makes other members preferred as leader. Never
   * blocks.
   */
  default Optional<Warning> unprepared() {
    return Optional.empty();
  }

  /**
   * Reports this endpoint's readiness for a failover: whether its proxy runs and responds, and
   * whether the rules, maps or tables that the replicated records need exist on this host. The node
   * itself adds the sink's backlog, failed writes and rejected records.
   *
   * <p>The node calls this about ten times a second on its own thread, as a leader and as a
   * follower. It must not block or iterate over the records, and it must reflect a change on the
   * host within about two seconds.
   *
   * @param table the replicated records
   * @return empty if the endpoint does not report readiness. The node then judges a proxy by its
   *     connection, {@link SessionSource#isDeaf} and {@link #unprepared}, and regards any other
   *     kind as ready.
   */
  default Optional<Readiness> readiness(TableView table) {
    return Optional.empty();
  }

  /**
   * Reports which optional features, such as a farm's source NAT rule, are set up on this host.
   * Never blocks.
   *
   * <p>Clients depend on such a feature once it exists. A member is therefore not ready for a
   * failover while it lacks a feature that the leader has, or that all other reachable balancers
   * have.
   *
   * @return whether each possible feature is present, keyed by a noun phrase that describes the
   *     feature to operators. A description has at most 255 bytes and is the same on all members.
   */
  default Map<String, Boolean> optionalParts() {
    return Map.of();
  }

  /**
   * Checks whether the local proxy or kernel would reject any of the replicated records, and
   * updates the warning that {@link #unprepared} returns. Called periodically. Never blocks.
   */
  default void compare(TableView table) {}

  /**
   * Returns an encoded list of the backends and other parts of the local proxy that operators have
   * enabled or disabled, so that the next leader can apply the same settings. Only endpoints
   * interpret the encoding. Never blocks.
   *
   * @return empty if the settings are unknown
   */
  default Optional<Bytes> maintenance() {
    return Optional.empty();
  }

  /**
   * Receives the leader's encoded list of enabled and disabled backends (see {@link #maintenance}).
   * The endpoint applies the list to the local proxy during the next write. Never blocks.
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
