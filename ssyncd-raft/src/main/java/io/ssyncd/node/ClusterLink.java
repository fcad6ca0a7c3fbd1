package io.ssyncd.node;

import io.ssyncd.log.Committed;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;

/** What a {@link ClusterService} has of its node. Thread-safe; never blocks. */
public interface ClusterLink {
  /** The longest word of {@link #publish}. */
  int MAX_NOTICE_BYTES = 1024;

  /**
   * Has an entry committed, from any member.
   *
   * @param content at most {@link io.ssyncd.log.EntryCodec#MAX_SERVICE_BYTES}
   * @return done when it is applied here, with what {@link ClusterService#apply} said; or {@link
   *     io.ssyncd.log.LogUnavailableException} if that is not known in time, also while there is a
   *     member that does not know the service
   */
  CompletableFuture<Committed> propose(Bytes content);

  /**
   * Asks the same service of another member, quorum or not.
   *
   * @param question one byte less than {@link io.ssyncd.log.ReplicatedLog#MAX_TALK_BYTES} at most
   * @return as {@link io.ssyncd.log.ReplicatedLog#ask}
   */
  CompletableFuture<byte[]> ask(String member, Bytes question);

  /** Tells those of the other members something; the newest word reaches them in half a second. */
  void publish(Bytes notice);

  /** What they last told, by member; of those that did. */
  SortedMap<String, Bytes> notices();

  /** The members of the cluster, this one included, ordered by name. */
  List<Member> members();

  /** The name or address at which a member is reached; empty if there is no such member. */
  Optional<String> host(String member);

  /**
   * Whether this member leads the log, by what it last heard: another one may lead meanwhile. So
   * also while its sinks cannot be written.
   */
  boolean leads();

  /**
   * Waits until everything is applied here that was acknowledged to anybody before this call.
   *
   * @return as {@link io.ssyncd.log.ReplicatedLog#barrier}
   */
  CompletableFuture<Long> barrier();

  /** The records that the cluster holds. */
  TableView table();

  /**
   * A member of the cluster.
   *
   * @param self whether it is this one
   * @param witness whether it votes only
   * @param reachable whether it answered lately
   * @param holdsAddress whether its host holds an address that traffic comes to
   */
  record Member(
      String name, boolean self, boolean witness, boolean reachable, boolean holdsAddress) {}
}
