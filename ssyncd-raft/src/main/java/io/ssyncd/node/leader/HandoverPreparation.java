package io.ssyncd.node.leader;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the leader commit the changes that its endpoints find only by polling, before a planned
 * handover; see {@link ClusterAwareEndpoint#queuePendingChanges}. Thread-safe.
 */
final class HandoverPreparation {
  /** Stays below the 10 s timeout of {@code ssyncdctl switch}. */
  private static final Duration TIMEOUT = Duration.ofSeconds(6);

  private static final Logger log = LoggerFactory.getLogger(HandoverPreparation.class);

  private final MemberRuntime runtime;
  private final String self;
  private final ReplicatedLog raft;
  private final LocalFeedRegistry feeds;
  private final NodeLoop loop;
  private final Replication replication;

  HandoverPreparation(MemberContext context, Replication replication) {
    this.runtime = context.runtime();
    this.self = context.name();
    this.raft = context.raft();
    this.feeds = replication.feeds();
    this.loop = context.loop();
    this.replication = replication;
  }

  /** Handles {@link MemberRequest#PREPARE_HANDOVER}. */
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return prepareThisMember().thenApply(done -> new byte[0]);
  }

  /** Prepares the current leader, which may be another member. The future never fails. */
  public CompletableFuture<Void> prepareLeader() {
    String leader = raft.status().leader();
    if (leader == null || leader.equals(self) || endpoints().isEmpty()) {
      return prepareThisMember();
    }
    return withTimeout(raft.ask(leader, new byte[] {MemberRequest.PREPARE_HANDOVER.tag()}));
  }

  /** Prepares this member. The future never fails. */
  public CompletableFuture<Void> prepareThisMember() {
    boolean leads = self.equals(raft.status().leader());
    List<ClusterAwareEndpoint> endpoints = leads ? endpoints() : List.of();
    if (endpoints.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    runtime.start("ssyncd-handover-" + self, () -> commitPendingChanges(endpoints, done));
    return withTimeout(done);
  }

  private void commitPendingChanges(
      List<ClusterAwareEndpoint> endpoints, CompletableFuture<Void> done) {
    try {
      boolean complete = false;
      while (!complete && !done.isDone()) {
        complete = true;
        for (ClusterAwareEndpoint endpoint : endpoints) {
          complete &= endpoint.queuePendingChanges();
        }
        runtime.await(whenQueuedChangesCommitted(), TIMEOUT);
      }
      done.complete(null);
    } catch (IOException
        | InterruptedException
        | ExecutionException
        | TimeoutException
        | RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  private CompletableFuture<Void> whenQueuedChangesCommitted() {
    return CompletableFuture.completedFuture(replication)
        .thenComposeAsync(Replication::whenPendingChangesCommitted, loop);
  }

  private CompletableFuture<Void> withTimeout(CompletableFuture<?> preparation) {
    return runtime
        .orTimeout(preparation, TIMEOUT)
        .handle(
            (done, error) -> {
              if (error != null) {
                log.warn(
                    "The latest local changes could not be committed before a handover, reload or"
                        + " stop ({}). Cleared entries"
                        + " may return, and run-time changes may be replicated late.",
                    error.toString());
              }
              return null;
            });
  }

  private List<ClusterAwareEndpoint> endpoints() {
    return feeds.clusterAwareEndpoints().stream()
        .filter(ClusterAwareEndpoint::needsHandoverPreparation)
        .toList();
  }
}
