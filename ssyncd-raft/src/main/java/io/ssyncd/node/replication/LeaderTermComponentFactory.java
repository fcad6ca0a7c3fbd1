package io.ssyncd.node.replication;

import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.clock.ClockAdjustedTableView;
import io.ssyncd.node.clock.ClockChangeTimestampConverter;
import io.ssyncd.node.clock.LeaderClockOffset;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LeaderFeed;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.ingest.ForwardedRecordMerger;
import io.ssyncd.node.ingest.IngestBatcher;
import io.ssyncd.node.ingest.IngestCounters;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.ingest.ProposalQueue;
import io.ssyncd.node.ingest.RecordLimiter;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.table.SessionTable;
import java.util.concurrent.CompletableFuture;

/**
 * Creates the components of one leader term: the batcher that proposes changes, and the per-term
 * state of each replicated farm and record kind.
 */
public final class LeaderTermComponentFactory {
  private final MemberRuntime runtime;
  private final Cluster cluster;
  private final MemberContext context;
  private final NodeLoop loop;
  private final SessionTable table;
  private final RecordLimiter limits;
  private final LocalFeedRegistry feeds;
  private final LeaderClockOffset clock;
  private final ProposalQueue proposals;
  private final IngestCounters ingested = new IngestCounters();

  /**
   * @param clock tracks how far the timestamps of replicated kernel records are ahead of this
   *     host's clock
   */
  public LeaderTermComponentFactory(
      MemberContext context,
      Cluster cluster,
      RecordLimiter limits,
      LocalFeedRegistry feeds,
      LeaderClockOffset clock) {
    this.runtime = context.runtime();
    this.cluster = cluster;
    this.context = context;
    this.loop = context.loop();
    this.table = context.table();
    this.limits = limits;
    this.feeds = feeds;
    this.clock = clock;
    this.proposals =
        new ProposalQueue(
            context.threads().ingest(),
            ClockAdjustedTableView.createForLeader(context.runtime(), context.table()));
  }

  /** Returns the queue of active-active proposals, which serves all terms. */
  public ProposalQueue proposalQueue() {
    return proposals;
  }

  /** Returns the ingest counters, accumulated over all terms. */
  public IngestCounters ingestCounters() {
    return ingested;
  }

  /** Creates the sources and sinks without starting them. Call after the first entry is applied. */
  LeaderFeeds createLeaderFeeds(LeaderTerm leaderTerm, LeaderPromotion promotion) {
    feeds.reconcileEndpointsWithReplicationState();
    IngestBatcher ingest =
        new IngestBatcher(
            runtime,
            leaderTerm,
            context.name(),
            cluster.proposer,
            limits,
            cluster.gate,
            context.threads().ingest(),
            context.tuning(),
            context.config().commitInterval(),
            ingested,
            why -> loop.execute(() -> promotion.onIngestFailed(leaderTerm, why)),
            intake -> loop.execute(() -> resyncAfterQueueOverflow(promotion, intake)));
    ingest.addProposalQueue(proposals);
    FeedIntake rebaseIntake =
        new FeedIntake(
            "ages of records",
            table,
            FeedIntake.MAX_KEYS,
            new IngestQueueCounters(runtime),
            ingest::onChangesQueued,
            () -> {},
            ingest::clusterSupportsStablePoundServiceIds);
    ingest.addQueue(rebaseIntake);
    ClockChangeTimestampConverter rebase =
        new ClockChangeTimestampConverter(
            runtime,
            table,
            clock,
            leaderTerm,
            rebaseIntake,
            () -> ingest.whenDrained(rebaseIntake),
            loop);
    return new LeaderFeeds(
        runtime,
        context.config().promotion().write(),
        context.config().promotion().deadline(),
        ingest,
        new ForwardedRecordMerger(
            runtime, table, ClockAdjustedTableView.createForLeader(runtime, table), feeds, ingest),
        loop,
        local ->
            new LeaderFeed(
                runtime,
                local,
                leaderTerm,
                ingest,
                loop,
                context.tuning(),
                table,
                rebase,
                promotion::advancePromotion),
        feeds.allFeeds());
  }

  /** The future completes when the cluster services, such as file sets, are ready. */
  CompletableFuture<Void> startServices(LeaderTerm leaderTerm) {
    return cluster.services.notifyAllServicesOfPromotion(leaderTerm);
  }

  private static void resyncAfterQueueOverflow(LeaderPromotion promotion, FeedIntake intake) {
    LeaderFeeds leading = promotion.leaderFeedsOfCurrentTerm();
    if (leading != null) {
      leading.resyncAfterQueueOverflow(intake);
    }
  }
}
