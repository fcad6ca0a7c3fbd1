package io.ssyncd.node.health;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.ServingRecord;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.UnrestorableRecordsCheck;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.probe.ProbeMonitor;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.readiness.Withdrawal;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.TrackFileUpdater;
import io.ssyncd.node.vip.VipWatch;
import java.util.Optional;

/** Wires the components that compute this member's readiness. Thread-safe. */
public final class Health {
  public final ProbeRunner probes;
  public final ProbeMonitor probeMonitor;
  public final ServingRecord servingRecord;
  public final UnrestorableRecordsCheck unrestorableRecords;
  public final TrackFileUpdater track;
  public final ReadinessMonitor readiness;
  private final MemberContext context;
  private final Cluster cluster;
  private final LocalFeedRegistry feeds;

  public Health(
      MemberContext context,
      Cluster cluster,
      Replication replication,
      VipWatch.HostNetworkState host) {
    MemberRuntime runtime = context.runtime();
    NodeConfig config = context.config();
    VipWatch vip = cluster.vipMonitor.vipWatch();
    LeaderPromotion promotion = replication.promotion;
    this.context = context;
    this.cluster = cluster;
    feeds = replication.feeds;
    probes =
        new ProbeRunner(runtime, config.name(), config.promotion().probes(), context.raft(), host);
    servingRecord =
        new ServingRecord(runtime, config.dataDirectory(), context.threads().persistence());
    probeMonitor =
        new ProbeMonitor(
            runtime,
            probes,
            new ProbeMonitor.Context(
                config.name(),
                config.witness(),
                context.tuning().probeInterval(),
                host,
                cluster.members::listMembers,
                this::localReadiness,
                () -> vip.isVipLocationKnown() ? vip.holdsVip() : promotion.snapshot().leads(),
                feeds::isActiveActive,
                feeds::clientPorts,
                probed -> replication.feeds.allFeeds().forEach(feed -> feed.setBeingProbed(probed)),
                this::onProbeFailedOnVip));
    unrestorableRecords = new UnrestorableRecordsCheck(config, context.table(), feeds);
    track =
        new TrackFileUpdater(
            runtime, config, context.maintenanceMode(), context.threads().trackFileWriter());
    readiness =
        new ReadinessMonitor(
            context,
            cluster,
            new ReadinessMonitor.ReadinessInputs(
                replication.limits,
                feeds,
                promotion,
                unrestorableRecords,
                probeMonitor,
                track,
                servingRecord));
  }

  /** The probes both read the readiness and are one of its inputs. */
  private MemberReadiness localReadiness() {
    return readiness.localReadiness();
  }

  private void onProbeFailedOnVip(String cause) {
    if (context.config().promotion().verifiesHandovers()) {
      servingRecord.markAsFailed(cause);
    }
  }

  public void reconfigure(NodeConfig next) {
    readiness.reconfigure(next);
    probes.reconfigure(next.promotion().probes());
    probeMonitor.applyConfiguration();
  }

  /** Implements {@code SyncNode.findReasonToWithdraw}. */
  public Optional<String> findReasonToWithdraw() {
    if (context.mustNotServe()) {
      return Optional.of(
          "the member is " + (context.config().witness() ? "a witness" : "in maintenance mode"));
    }
    return Withdrawal.findReason(
        readiness.localReadiness().without(MemberReadiness.MAINTENANCE),
        feeds.isActiveActive(),
        feeds.findActiveActiveEndpoint().filter(ActiveActiveEndpoint::isRefilling).isPresent(),
        cluster.members.readinessOfOtherBalancers(context.name()));
  }

  public void stopProbes() {
    probeMonitor.close();
    probes.close();
  }
}
