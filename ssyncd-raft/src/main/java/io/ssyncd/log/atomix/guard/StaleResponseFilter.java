package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import java.util.concurrent.CompletableFuture;

/**
 * Drops responses to requests that a leader sent before Atomix reset its count of in-flight
 * appends. Atomix resets that count after an election and when a member becomes a voter, but still
 * decrements it for older responses and timeouts. Once the count is negative, the leader sends that
 * member nothing for the rest of its term. The member then lacks entries and cannot win an election
 * either.
 */
public final class StaleResponseFilter {
  private final RaftContext context;

  public StaleResponseFilter(RaftContext context) {
    this.context = context;
  }

  /**
   * Returns a future that mirrors the response, but never completes if Atomix has reset its
   * replication state for the member in the meantime. Called and completed on the Raft thread.
   */
  public <T> CompletableFuture<T> dropIfStale(MemberId member, CompletableFuture<T> response) {
    RaftMemberContext state = context.getCluster().getMemberState(member);
    if (state == null) {
      return response;
    }
    // Atomix opens a new log reader whenever it resets a member's replication state, so a changed
    // reader reveals a reset.
    RaftLogReader readerAtSend = state.getLogReader();
    CompletableFuture<T> filtered = new CompletableFuture<>();
    var unused =
        response.whenCompleteAsync(
            (value, error) -> {
              if (state.getLogReader() != readerAtSend) {
                return;
              }
              if (error == null) {
                filtered.complete(value);
              } else {
                filtered.completeExceptionally(error);
              }
            },
            context.getThreadContext());
    return filtered;
  }
}
