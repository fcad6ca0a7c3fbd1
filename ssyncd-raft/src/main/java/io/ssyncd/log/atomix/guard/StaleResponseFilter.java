package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.utils.concurrent.ThreadContext;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Drops late responses that would otherwise stop the leader from replicating to a follower.
 *
 * <p>Atomix counts the in-flight appends to each follower. It resets the count to 0 after an
 * election and when the follower becomes a voter. A response or timeout for an earlier request then
 * makes the count negative, and the leader sends that follower nothing for the rest of the term.
 * The follower falls behind and cannot win an election either.
 */
public final class StaleResponseFilter {
  private final RaftContext context;
  private final Executor onRaftThread;

  public StaleResponseFilter(RaftContext context) {
    this.context = context;
    ThreadContext thread = context.getThreadContext();
    this.onRaftThread =
        task -> {
          if (thread.isCurrentContext()) {
            task.run();
          } else {
            thread.execute(task);
          }
        };
  }

  /**
   * Returns a future that completes with the given response, unless the response is stale. A
   * response is stale if Atomix reset its replication state for the member after the request was
   * sent. The returned future then never completes. Called and completed on the Raft thread.
   */
  public <T> CompletableFuture<T> dropIfStale(MemberId member, CompletableFuture<T> response) {
    RaftMemberContext state = context.getCluster().getMemberState(member);
    if (state == null) {
      return response;
    }
    // Remember the member's current log reader, to detect later whether Atomix has reset that
    // member's replication state. Every such reset replaces the reader.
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
            onRaftThread);
    return filtered;
  }
}
