package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.status.Reporting;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Feed;
import io.ssyncd.table.SessionTable;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the parts of a member, and starts them in order. {@link NodeEventDispatcher} drives them,
 * and {@link NodeShutdown} shuts them down. Each part uses only those that were created before it.
 * Events travel the other way, through the dispatcher.
 */
public final class NodeComponents {
  private static final Duration FEED_REOPEN_INTERVAL = Duration.ofSeconds(30);

  private static final Logger log = LoggerFactory.getLogger("io.ssyncd.node.SyncNode");

  public final MemberContext context;
  public final NodeEventDispatcher dispatcher;
  public final Cluster cluster;
  public final Replication replication;
  public final Health health;
  public final OperatorCommands commands;
  public final Leadership leadership;
  public final Reporting reporting;

  public NodeComponents(
      MemberContext context,
      ClusterServiceRegistry services,
      List<EndpointFactory> endpoints,
      VipWatch.HostNetworkState host,
      Reporting.Extensions extensions,
      Consumer<String> onHalted) {
    NodeLoop loop = context.loop();
    NodeEventDispatcher events = new NodeEventDispatcher(context, this, onHalted);
    Runnable onChange = () -> loop.execute(events::onVipOrReadinessChanged);
    this.context = context;
    dispatcher = events;
    cluster = new Cluster(context, services, host, onChange);
    replication =
        new Replication(context, cluster, endpoints, events, events::onPromotionStateChanged);
    health = new Health(context, cluster, replication, host);
    commands =
        new OperatorCommands(
            context,
            cluster,
            replication,
            () -> loop.execute(events::onRecordsRestoredWithoutQuorum));
    leadership = new Leadership(context, cluster, replication, health, commands.writes, onChange);
    reporting =
        new Reporting(context, cluster, replication, health, commands, leadership, extensions);
  }

  /**
   * Registers the listeners and request handlers first, so that they miss no entry, and then starts
   * the Raft log.
   */
  public void startRaftLog() throws LogRefusedException {
    SessionTable table = context.table();
    ReplicatedLog raft = context.raft();
    table.onApplied(dispatcher);
    table.onApplied(commands.clears);
    table.onApplied(commands.purgeCompactor);
    table.onApplied(replication.standbySync);
    table.onApplied(replication.merge);
    table.onApplied(replication.leaderTerms.proposalQueue());
    table.onApplied(commands.diffs.listener());
    raft.answer((from, request) -> handlerOf(request).answer(from, request));
    cluster.services.start(
        raft, cluster.proposer, context.tuning().commandTimeout(), cluster.members, table);
    cluster.vipMonitor.start();
    leadership.controller.tick();
    health.track.start(context.tuning().trackFileInterval());
    context.loop().execute(reporting.changes::notifyIfStateChanged);
    raft.start(table, dispatcher);
  }

  private ReplicatedLog.Questions handlerOf(byte[] request) {
    return switch (MemberRequest.of(request)) {
      case COMPARE_REPLICAS -> commands.diffs;
      case RUN_HANDOVER -> leadership.verifiedHandovers::answer;
      case TRY_SUCCESSOR -> leadership.trials::answer;
      case RUN_PROBE -> health.probes::answer;
      case PROPOSE_RECORDS -> replication.proposals::answer;
      case PREPARE_HANDOVER -> leadership.preparation::answer;
      case CALL_ENDPOINT -> replication.endpointRequests::answer;
      case FORWARD_RECORDS -> replication.merge::answer;
      case CALL_SERVICE -> cluster.services.findHandler(request[0]).orElse(commands.diffs);
    };
  }

  /**
   * Starts accessing this host's proxies and kernel tables, and starts the periodic tasks. Call
   * after {@link #startRaftLog}.
   */
  public void openEndpointsAndStartPeriodicTasks() {
    MemberContext.Loops threads = context.threads();
    LocalFeedRegistry feeds = replication.feeds;
    Duration vipPollInterval = context.tuning().vipPollInterval();
    // Applying the stored log can take seconds, which is not a stall of the node thread.
    dispatcher.recordProgress();
    if (!context.config().witness()) {
      threads.node().execute(feeds::reconcileEndpointsWithReplicationState);
      cluster.startup.start(commands.clears::forgetDeletedRecords);
      threads.node().scheduleRepeating(FEED_REOPEN_INTERVAL, feeds::retryFailedOpens);
    }
    dispatcher.startTicking();
    threads.vipPoller().scheduleRepeating(vipPollInterval, cluster.vipMonitor::poll);
    cluster.vipMonitor.startCheckingKeepalived(
        threads.keepalivedChecker(), cluster.members::keepalivedAgreement, feeds::isActiveActive);
    new NodeThreadWatchdog(this).start();
    health.probeMonitor.applyConfiguration();
    reporting.start();
    threads
        .persistence()
        .scheduleRepeating(
            vipPollInterval.multipliedBy(2), cluster.freshness::saveLastUpToDateTimeIfDue);
  }

  /**
   * Applies a reloaded configuration to the running components. Thread-safe; blocks briefly if a
   * leader must reopen HAProxy's endpoint.
   */
  public void reconfigure(
      NodeConfig next, List<EndpointFactory> endpointFactories, Predicate<Feed> shouldReopen) {
    endpointFactories.forEach(EndpointFactory::prepareToOpen);
    reporting.reconfigure(next);
    replication.limits.reconfigure(next.limits());
    health.reconfigure(next);
    if (replication.feeds.allFeeds().stream()
        .anyMatch(
            local -> local.clusterAwareEndpoint() != null && shouldReopen.test(local.feed()))) {
      // The new endpoint would restore what the old one has not found missing yet.
      context.runtime().join(leadership.preparation.prepareThisMember());
    }
    context
        .loop()
        .execute(
            () -> {
              replication.standbySync.reconfigure(next.materialise());
              if (!context.config().witness()) {
                replication.feeds.applyReloadedConfiguration(
                    next.feeds(), endpointFactories, shouldReopen);
              }
            });
  }

  /**
   * Turns maintenance mode on or off. Blocks while the leader prepares its handover, and while the
   * setting is written to disk.
   */
  public void setMaintenanceMode(boolean enabled) throws IOException {
    if (context.config().witness()) {
      throw new IllegalArgumentException(
          "A witness serves no clients, so it has no maintenance mode.");
    }
    if (enabled) {
      context.runtime().join(leadership.preparation.prepareThisMember());
    }
    context.maintenanceMode().setEnabled(enabled);
    log.info("{} is {} maintenance mode.", context.name(), enabled ? "now in" : "not in");
    context.loop().execute(dispatcher::onVipOrReadinessChanged);
  }
}
