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
 * The local end of a feed: source and sink of one Pound, or of this host's kernel tables, which
 * share what they know of it.
 */
public interface Endpoint extends HostRecords, AutoCloseable {
  /** Reports what happens there. */
  SessionSource source();

  /** Writes there. */
  SessionSink sink();

  /**
   * A digest of the configuration that tells which of the feed's sessions may be written, so that
   * members can be compared; its first 64 characters count. Empty if there is none. Never blocks.
   */
  default Optional<String> configurationDigest() {
    return Optional.empty();
  }

  /**
   * Passes the leader's {@link #configurationDigest} to this endpoint, repeatedly, for {@link
   * #readiness}. It is not called while no leader is known. Never blocks.
   *
   * @param digest empty if this member leads, or if the leader has none
   */
  default void learnLeadersConfiguration(Optional<String> digest) {}

  /**
   * Takes what operators cleared from the cluster out of the process behind it as well, where that
   * can be done: the kernel's tables can be emptied, a Pound cannot. Called by the thread that
   * writes the sink.
   *
   * @param scopes the farms or tables; all if empty
   * @return how many records each of them lost
   * @throws IOException if one could not be emptied; says which and why
   */
  default SortedMap<Scope, Integer> clear(Set<Scope> scopes)
      throws IOException, InterruptedException {
    return Collections.emptySortedMap();
  }

  /**
   * Takes what was purged from the cluster out of the process behind it as well, where that can be
   * done: rows of a kernel's table can be taken out, a Pound's sessions cannot. Called by the
   * thread that writes the sink.
   *
   * @return how many records that were there went
   * @throws IOException if one could not be taken out; says which and why
   */
  default int forget(Collection<SessionKey> keys) throws IOException, InterruptedException {
    return 0;
  }

  /**
   * Whether its sink writes what the cluster has of a scope of another kind as well, as records of
   * its own: the clients of a farm that went from one kind of table to another. An order may name
   * such a scope. Never blocks.
   */
  default boolean takesIn(Scope other) {
    return false;
  }

  /**
   * Told once, when it was opened.
   *
   * @param elsewhere whether another endpoint of this host {@linkplain #takesIn takes in} a scope
   *     of this one, and is written on promotion: what has no place here is not missing then. May
   *     be asked at any time; never blocks
   */
  default void takenInElsewhere(Predicate<Scope> elsewhere) {}

  /** Whether the key of a record of this feed is somebody's secret. Never blocks. */
  default boolean isSecret(SessionKey key) {
    return false;
  }

  /**
   * Why a write would refuse records, or some of them, that have their place here, although the
   * process behind the sink is in reach; empty if it would not. A node that says so is a worse one
   * to lead. Never blocks.
   */
  default Optional<Warning> unprepared() {
    return Optional.empty();
  }

  /**
   * Reports what only this endpoint can know about a takeover: whether its proxy runs and answers,
   * and whether the rules, maps or tables that the replicated records need exist on this host. The
   * node adds what it knows itself: the backlog of the sink, failed writes and refused records.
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
   * Names the optional parts of this host's setup that clients depend on if the setup has them,
   * such as a farm's source NAT rule. A member is not ready while it lacks a part that the leader
   * has, or that all other reachable balancers have. Never blocks.
   *
   * @return whether this host has each part that it could have, by a description that completes the
   *     sentence "It lacks ...". A description has at most 255 bytes and is the same on all
   *     members.
   */
  default Map<String, Boolean> optionalParts() {
    return Map.of();
  }

  /** Looks over what the cluster holds, for {@link #unprepared}; now and then. Never blocks. */
  default void compare(TableView table) {}

  /**
   * What operators switched off or on in the process behind it, which that of the next leader is to
   * have as well: some bytes that only endpoints understand. Never blocks.
   *
   * @return empty if that is not known
   */
  default Optional<Bytes> maintenance() {
    return Optional.empty();
  }

  /** What the leader's endpoint says of it, for the next write. Never blocks. */
  default void learnMaintenance(Bytes leaders) {}

  /** Its bounded queues, for {@code status} and metrics. Never blocks. */
  default List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  /** What else is counted and measured there, for {@code status} and metrics. Never blocks. */
  default List<Figure> figures() {
    return List.of();
  }

  /** Lets go of the process behind it in the way that process stands. */
  @Override
  void close();
}
