package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.admin.EndpointDeletions;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.admin.OperatorCommandsPart;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.cluster.ClusterPart;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.health.HealthPart;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.leader.LeadershipPart;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.replication.ReplicationPart;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.status.Reporting;
import io.ssyncd.node.status.ReportingPart;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Feed;
import io.ssyncd.table.state.SessionTable;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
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

  private static final Logger log = LoggerFactory.getLogger("io.ssyncd.node.SyncNode");

  final MemberContext context;
  final NodeEventDispatcher dispatcher;
  final ClusterPart cluster;
  final ReplicationPart replication;
  final HealthPart health;
  final OperatorCommandsPart commands;
  final LeadershipPart leadership;
  final ReportingPart reporting;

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
    WarningRegistry warnings = new WarningRegistry(context.name());
    cluster = new ClusterPart(context, warnings, services, host, onChange);
    replication =
        new ReplicationPart(
            context, warnings, cluster, endpoints, events, events::onPromotionStateChanged);
    health = new HealthPart(context, warnings, cluster, replication, host);
    commands =
        new OperatorCommandsPart(
            context,
            warnings,
            cluster,
            replication,
            () -> loop.execute(events::onRecordsRestoredWithoutQuorum),
            events::onDeletionProgress);
    replication.setDeletions(new EndpointDeletions(context.runtime(), commands));
    leadership = new LeadershipPart(context, warnings, cluster, replication, health, onChange);
    reporting =
        new ReportingPart(
            context, warnings, cluster, replication, health, commands, leadership, extensions);
  }

  public Cluster cluster() {
    return cluster;
  }

  public Replication replication() {
    return replication;
  }

  public Health health() {
    return health;
  }

  public OperatorCommands commands() {
    return commands;
  }

  public Leadership leadership() {
    return leadership;
  }

  public Reporting reporting() {
    return reporting;
  }

  public Duration timeSinceLastTick() {
    return dispatcher.timeSinceLastTick();
  }

  public boolean isInMaintenanceMode() {
    return context.maintenanceMode().isEnabled();
  }

  /**
   * Registers the listeners and request handlers first, so that they miss no entry, and then starts
   * the Raft log.
   */
  public void startRaftLog() throws LogRefusedException {
    SessionTable table = context.table();
    ReplicatedLog raft = context.raft();
    Map<MemberRequest, ReplicatedLog.Questions> handlers = new EnumMap<>(MemberRequest.class);
    table.onApplied(dispatcher);
    commands.registerDeletions();
    replication.register(handlers);
    commands.registerComparisons(handlers);
    health.register(handlers);
    leadership.register(handlers);
    if (handlers.size() != MemberRequest.values().length) {
      throw new IllegalStateException("only these requests have a handler: " + handlers.keySet());
    }
    raft.answer(
        new ReplicatedLog.Questions() {
          @Override
          public CompletableFuture<byte[]> answer(String from, byte[] request) {
            return Objects.requireNonNull(handlers.get(MemberRequest.of(request)))
                .answer(from, request);
          }

          @Override
          public void receive(String from, byte[] message) {
            Objects.requireNonNull(handlers.get(MemberRequest.of(message))).receive(from, message);
          }
        });
    cluster.start();
    leadership.tick();
    health.startTrackFile();
    context.loop().execute(reporting::notifyIfStateChanged);
    raft.start(table, dispatcher);
  }

  /**
   * Starts accessing this host's proxies and kernel tables, and starts the periodic tasks. Call
   * after {@link #startRaftLog}.
   */
  public void openEndpointsAndStartPeriodicTasks() {
    // Applying the stored log can take seconds, which is not a stall of the node thread.
    dispatcher.recordProgress();
    replication.start(commands::pollDeletions);
    NodeThreadWatchdog watchdog = new NodeThreadWatchdog(this);
    dispatcher.startTicking(watchdog);
    cluster.startPolling(
        replication.feeds()::isActiveActive, replication.feeds()::clientPorts, health.trackFile());
    watchdog.start();
    health.startProbes();
    reporting.start();
  }

  /**
   * Applies a reloaded configuration to the running components. Thread-safe; blocks briefly if a
   * leader must reopen HAProxy's endpoint.
   */
  public void reconfigure(
      NodeConfig next, List<EndpointFactory> endpointFactories, Predicate<Feed> shouldReopen) {
    endpointFactories.forEach(EndpointFactory::prepareToOpen);
    reporting.reconfigure(next);
    health.reconfigure(next);
    leadership.prepareToReopen(shouldReopen);
    replication.reconfigure(next, endpointFactories, shouldReopen);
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
      leadership.commitPolledChanges();
    }
    context.maintenanceMode().setEnabled(enabled);
    log.info("{} is {} maintenance mode.", context.name(), enabled ? "now in" : "not in");
    context.loop().execute(dispatcher::onVipOrReadinessChanged);
  }
}
