package io.ssyncd.node.status;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.replication.Replication;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Publishes this member's {@link MemberStatusMessage}, normally on the node thread. */
final class MemberStatusPublisher {
  /** The software version from the jar's manifest; null if the class was not loaded from a jar. */
  private static final @Nullable String RELEASE =
      MemberStatusPublisher.class.getPackage().getImplementationVersion();

  private final Cluster cluster;
  private final Replication replication;
  private final WarningRegistry registry;
  private final ReplicatedLog raft;
  private final Leadership leadership;
  private final OperatorCommands commands;
  private final Health health;
  private final long startedMs;

  /** Guarded by this, like its encoded form. */
  private @Nullable MemberStatusMessage last;

  private byte[] published = new byte[0];

  MemberStatusPublisher(
      MemberContext context,
      WarningRegistry registry,
      Cluster cluster,
      Replication replication,
      Health health,
      OperatorCommands commands,
      Leadership leadership) {
    this.registry = registry;
    this.cluster = cluster;
    this.health = health;
    this.commands = commands;
    this.leadership = leadership;
    raft = context.raft();
    this.replication = replication;
    startedMs = context.runtime().currentTimeMillis();
  }

  /** Sends this member's status message to the other members if it has changed. */
  void publish() {
    publish(raft.status().appliedIndex(), null);
  }

  /**
   * Repeats the last applied index and active-active lag, so that commits alone cause no message.
   * The other members accept an index that is one second old, and {@link #publish()} runs twice as
   * often. A lag that matters also changes the readiness.
   */
  void publishIgnoringProgress() {
    MemberStatusMessage previous;
    synchronized (this) {
      previous = last;
    }
    if (previous != null) {
      MemberStatusMessage.ActiveActive active = previous.activeActive();
      publish(previous.appliedIndex(), active == null ? null : active.lagMs());
    }
  }

  /**
   * @param lagMs the active-active lag to report, or null for the current one
   */
  private void publish(long appliedIndex, @Nullable Long lagMs) {
    MemberReadiness readiness = health.reportedReadiness();
    if (leadership.localFacts().stopping()) {
      // This keeps the successor from handing leadership back.
      readiness =
          readiness.with(
              MemberReadiness.DAEMON, Readiness.unavailable(WarningRegistry.SHUTTING_DOWN));
    }
    publish(
        new MemberStatusMessage(
            appliedIndex,
            replication.promotion().state(),
            cluster.holdsVip(),
            leadership.lastDecision().unreplicated(),
            startedMs,
            queryByFarm(local -> local.feed().kind().isProxy(), Endpoint::configurationDigest),
            commands.deletions().erasedFromDiskIndex(),
            cluster.digests().ownDigest(),
            cluster.gate().supportedFormats(),
            queryByFarm(LocalFeed::isIngesting, Endpoint::maintenance),
            cluster.services().statusMessagesByServiceCode(),
            readiness,
            health.probeReport(),
            availableHostFeatures(),
            cluster.vipMonitor().keepalivedReport(),
            RELEASE,
            ProtocolLevel.CURRENT,
            registry.faultReport(),
            leadership.localFacts().hasRecords(),
            health.servingRecord().lastServedMs(),
            replication
                .feeds()
                .findActiveActiveEndpoint()
                .filter(ActiveActiveEndpoint::isActiveActive)
                .map(
                    endpoint ->
                        new MemberStatusMessage.ActiveActive(
                            lagMs == null ? endpoint.lag().toMillis() : lagMs,
                            endpoint.isRefilling()))
                .orElse(null),
            replication.timeKeeper().publishedAheadOfWallMs(),
            commands.deletions().confirmedIndex()));
  }

  /**
   * Republishes the last status message, marked as unavailable, while the node thread is stalled.
   * Thread-safe. The next {@link #publish()} replaces that message.
   */
  synchronized void publishStalledStatus() {
    MemberStatusMessage message = last;
    if (message == null) {
      return;
    }
    MemberReadiness readiness =
        message
            .readiness()
            .with(
                MemberReadiness.DAEMON, Readiness.unavailable("the member's main loop is stalled"));
    publish(
        new MemberStatusMessage(
            message.appliedIndex(),
            message.state(),
            cluster.holdsVip(),
            message.servedWithoutQuorum(),
            startedMs,
            message.configurations(),
            message.purgedIndex(),
            message.stateDigest(),
            message.supportedFormats(),
            message.maintenance(),
            message.services(),
            readiness,
            message.probes(),
            message.parts(),
            message.keepalived(),
            RELEASE,
            ProtocolLevel.CURRENT,
            registry.faultReport(),
            message.hasRecords(),
            message.lastServedMs(),
            message.activeActive(),
            replication.timeKeeper().publishedAheadOfWallMs(),
            message.confirmedIndex()));
  }

  private synchronized void publish(MemberStatusMessage message) {
    if (message.equals(last)) {
      return;
    }
    last = message;
    byte[] encoded = MemberStatusCodec.encode(message);
    if (!Arrays.equals(encoded, published)) {
      published = encoded;
      raft.publish(encoded);
    }
  }

  private Set<String> availableHostFeatures() {
    Set<String> available = new HashSet<>();
    for (LocalFeed local : replication.feeds().allFeeds()) {
      Map<String, Boolean> features = local.optionalHostFeatures();
      available.addAll(Lists.filter(features.keySet(), name -> features.getOrDefault(name, false)));
    }
    return available;
  }

  /** Queries the endpoints of the selected farms, and omits those that have no result. */
  private <T> SortedMap<String, T> queryByFarm(
      Predicate<LocalFeed> selected, Function<Endpoint, Optional<T>> query) {
    SortedMap<String, T> results = new TreeMap<>();
    for (LocalFeed local : replication.feeds().allFeeds()) {
      if (selected.test(local)) {
        local
            .queryEndpoint(query, Optional.<T>empty())
            .ifPresent(result -> results.put(local.feed().name(), result));
      }
    }
    return results;
  }
}
