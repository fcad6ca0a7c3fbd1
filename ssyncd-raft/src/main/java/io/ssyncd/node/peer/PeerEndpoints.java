package io.ssyncd.node.peer;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Reaches the same record kind's endpoints on the other balancers. Thread-safe; never blocks. */
public interface PeerEndpoints {
  int MAX_REQUEST_BYTES = ReplicatedLog.MAX_TALK_BYTES - 2;

  /**
   * Returns the other members that are reachable and are not witnesses. Cheap, and up to 100 ms
   * old.
   */
  Set<String> reachableBalancers();

  /** Returns the other members that are not witnesses, whether or not they are reachable. */
  default Set<String> otherBalancers() {
    return reachableBalancers();
  }

  /** Returns this member's open endpoints of all record kinds that cooperate with other members. */
  default List<ClusterAwareEndpoint> localEndpoints() {
    return List.of();
  }

  /** Returns whether this member believes that it is the Raft leader. */
  boolean isLeader();

  /** Returns whether a commit is likely to succeed. */
  default boolean hasQuorum() {
    return leader() != null;
  }

  /** Returns whether requests travel over TLS, which also proves the name of their sender. */
  default boolean isEncrypted() {
    return false;
  }

  /**
   * Deletes records as an operator's command does. Both methods wait for the reachable balancers.
   */
  interface Deletions {
    /** Deletes all records of a table. */
    void clear(Scope scope) throws LogUnavailableException, InterruptedException;

    void delete(Collection<SessionKey> keys) throws LogUnavailableException, InterruptedException;
  }

  /**
   * @throws LogUnavailableException if this member cannot delete records
   */
  default Deletions deletions() throws LogUnavailableException {
    throw new LogUnavailableException("This member cannot delete records.");
  }

  /** Returns the leader's name, or null during an election. */
  @Nullable String leader();

  /**
   * Sends a request to a member's {@link ClusterAwareEndpoint#respond}. The response is empty if
   * that member does not replicate the record kind. The future fails if the member times out.
   */
  CompletableFuture<byte[]> request(String member, byte[] request);

  /**
   * Sends a one-way message to a member's {@link ClusterAwareEndpoint#receive}. It needs no quorum.
   * Messages to one member keep their order, but are dropped while that member is unreachable or
   * does not keep up. The calling thread writes up to about 8,000 bytes to the socket itself.
   *
   * @param message at most {@link #MAX_REQUEST_BYTES}; the caller may reuse the array
   */
  void send(String member, byte[] message);
}
