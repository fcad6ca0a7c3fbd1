package io.ssyncd.node.status;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.admin.PostPurgeLogCompactor;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.health.ReadinessMonitor;
import io.ssyncd.node.leader.LeadershipController;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.session.Bytes;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Publishes this member's {@link MemberStatusMessage} when it has changed. It runs on the node's
 * thread.
 */
public final class MemberStatusPublisher {
  /** The software version from the jar's manifest; null if the class was not loaded from a jar. */
  private static final @Nullable String RELEASE =
      MemberStatusPublisher.class.getPackage().getImplementationVersion();

  private final ReplicatedLog raft;
  private final LeaderPromotion promotion;
  private final LocalFeedRegistry feeds;
  private final Cluster cluster;
  private final LeadershipController leadership;
  private final PostPurgeLogCompactor purged;
  private final WarningRegistry warnings;
  private final ReadinessMonitor monitor;
  private final long startedMs;
  private @Nullable MemberStatusMessage last;
  private byte[] published = new byte[0];

  public MemberStatusPublisher(
      MemberContext context,
      Cluster cluster,
      LeaderPromotion promotion,
      LocalFeedRegistry feeds,
      LeadershipController leadership,
      WarningRegistry warnings,
      PostPurgeLogCompactor purged,
      ReadinessMonitor monitor) {
    this.startedMs = context.runtime().currentTimeMillis();
    this.raft = context.raft();
    this.promotion = promotion;
    this.feeds = feeds;
    this.cluster = cluster;
    this.leadership = leadership;
    this.warnings = warnings;
    this.purged = purged;
    this.monitor = monitor;
  }

  /** Sends this member's status message to the other members if it has changed. */
  public void publish() {
    MemberReadiness readiness = monitor.reportedReadiness();
    if (leadership.localFacts().stopping()) {
      // This keeps the successor from handing leadership back.
      readiness =
          readiness.with(
              MemberReadiness.DAEMON, Readiness.unavailable("the member is shutting down"));
    }
    publish(
        new MemberStatusMessage(
            raft.status().appliedIndex(),
            promotion.snapshot().state(),
            cluster.vipMonitor.vipWatch().holdsVip(),
            leadership.lastDecision().unreplicated(),
            startedMs,
            FarmHealth.of(readiness),
            configurationDigests(),
            purged.lastCompletedPurgeIndex(),
            cluster.digests.ownDigest(),
            cluster.gate.supportedFormats(),
            backendStatesByFarm(),
            cluster.services.statusMessagesByServiceCode(),
            readiness,
            monitor.probes().statusField(),
            availableHostFeatures(),
            cluster.vipMonitor.keepalivedReport(),
            RELEASE,
            warnings.faultReport(),
            leadership.localFacts().hasRecords(),
            monitor.lastServedMs(),
            feeds
                .findActiveActiveEndpoint()
                .filter(ActiveActiveEndpoint::isActiveActive)
                .map(
                    endpoint ->
                        new MemberStatusMessage.ActiveActive(
                            endpoint.lag().toMillis(), endpoint.isRefilling()))
                .orElse(null)));
  }

  /**
   * Republishes the last status message, marked as unavailable, while the node thread is stalled.
   * Thread-safe. The next {@link #publish()} replaces that message.
   */
  public synchronized void publishStalledStatus() {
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
            cluster.vipMonitor.vipWatch().holdsVip(),
            message.servedWithoutQuorum(),
            startedMs,
            FarmHealth.of(readiness),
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
            warnings.faultReport(),
            message.hasRecords(),
            message.lastServedMs(),
            message.activeActive()));
  }

  private synchronized void publish(MemberStatusMessage message) {
    last = message;
    byte[] encoded = MemberStatusCodec.encode(message);
    if (!Arrays.equals(encoded, published)) {
      published = encoded;
      raft.publish(encoded);
    }
  }

  private Set<String> availableHostFeatures() {
    return feeds.allFeeds().stream()
        .flatMap(local -> local.optionalHostFeatures().entrySet().stream())
        .filter(Map.Entry::getValue)
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  private SortedMap<String, String> configurationDigests() {
    SortedMap<String, String> configurations = new TreeMap<>();
    for (LocalFeed local : feeds.allFeeds()) {
      if (local.feed().kind().isProxy()) {
        local
            .queryEndpoint(Endpoint::configurationDigest, Optional.<String>empty())
            .ifPresent(digest -> configurations.put(local.feed().name(), digest));
      }
    }
    return configurations;
  }

  private SortedMap<String, Bytes> backendStatesByFarm() {
    SortedMap<String, Bytes> maintenance = new TreeMap<>();
    for (LocalFeed local : feeds.allFeeds()) {
      if (local.isIngesting()) {
        local
            .queryEndpoint(Endpoint::maintenance, Optional.<Bytes>empty())
            .ifPresent(backendState -> maintenance.put(local.feed().name(), backendState));
      }
    }
    return maintenance;
  }
}
