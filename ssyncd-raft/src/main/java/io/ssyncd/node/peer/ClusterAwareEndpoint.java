package io.ssyncd.node.peer;

import io.ssyncd.node.Endpoint;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** An endpoint that compares its host with the other balancers, and prepares planned handovers. */
public interface ClusterAwareEndpoint extends Endpoint {
  /** Called once after the endpoint is opened. Never blocks. */
  void setPeers(PeerEndpoints peers);

  /** Responds to the given member's {@link PeerEndpoints#request}. Never blocks. */
  byte[] respond(String member, byte[] request);

  /** Replaces {@link #respond} in an endpoint whose responses need I/O. Never blocks. */
  default CompletableFuture<byte[]> respondAsync(String member, byte[] request) {
    return CompletableFuture.completedFuture(respond(member, request));
  }

  /** Receives a member's {@link PeerEndpoints#send}, on the network thread. Never blocks. */
  default void receive(String member, byte[] message) {}

  /** Returns how many records the cluster may keep of a table. Never blocks. */
  default TableCapacity capacity(Scope table) {
    return TableCapacity.UNKNOWN;
  }

  /**
   * Returns the local proxy's unexpired entries with matching keys, table by table, whether or not
   * the cluster has their records. Their times are wall-clock times. Blocks.
   */
  default List<SessionRecord> findLocalEntries(Predicate<SessionKey> filter)
      throws IOException, InterruptedException {
    return List.of();
  }

  /** Returns whether a planned handover must wait for {@link #queuePendingChanges}. */
  default boolean needsHandoverPreparation() {
    return true;
  }

  /**
   * Queues the local changes that the source has not noticed or has deferred. Called on the leader
   * before a planned handover, on a thread of its own.
   *
   * @return false if the ingest queue was full, so that the call must be repeated after a commit
   */
  default boolean queuePendingChanges() throws IOException, InterruptedException {
    return true;
  }
}
