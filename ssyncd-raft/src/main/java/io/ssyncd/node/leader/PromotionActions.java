package io.ssyncd.node.leader;

import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.feed.LeaderFeeds;
import java.util.concurrent.CompletableFuture;

/**
 * Creates the components that a new leader needs for its term, on behalf of {@link
 * LeaderPromotion}. Also transfers leadership if this member must not lead.
 */
public interface PromotionActions {
  /**
   * Creates a new leader's sources and sinks, which read records from and write records to Pound
   * and the kernel. Does not start them. Call after the leader's first log entry (OPEN) has been
   * applied.
   *
   * @param promotion the promotion that the sources and sinks notify of their progress
   */
  LeaderFeeds createLeaderFeeds(LeaderTerm leaderTerm, LeaderPromotion promotion);

  /**
   * Notifies the cluster services, such as file sets and datasets, of the promotion. The future
   * completes when they are ready.
   */
  CompletableFuture<Void> startServices(LeaderTerm leaderTerm);

  /**
   * Starts a leadership transfer. Called when a witness or a member in maintenance mode wins an
   * election.
   */
  void transferLeadership();
}
