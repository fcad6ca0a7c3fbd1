package io.ssyncd.node.status;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MaintenanceModeFlag;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.UnrestorableRecordsCheck;
import io.ssyncd.node.leader.HandoverToVipHolder;
import io.ssyncd.node.leader.LeadershipTransferCoordinator;
import io.ssyncd.node.leader.LocalReplicaRestorer;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.SuccessorSelector;
import io.ssyncd.node.readiness.MemberReadinessRanking;
import io.ssyncd.node.vip.LocalVipMonitor;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps keepalived's track file up to date. Runs on the node thread, unless a method states
 * otherwise. {@link #warning} is thread-safe, and the file is written on a separate thread.
 */
public final class TrackFileUpdater {
  private static final Logger log = LoggerFactory.getLogger(TrackFileUpdater.class);

  /** Startup waits at most this long for the first write of the track file. */
  private static final Duration FIRST_WRITE_TIMEOUT = Duration.ofSeconds(2);

  private final ReplicatedLog raft;
  private final NodeLoop writer;
  private final Supplier<PromotionState.PromotionSnapshot> promotion;
  private final Supplier<MemberReadiness> readiness;
  private final LocalFeedRegistry feeds;
  private final SuccessorSelector successors;
  private final LocalVipMonitor vipMonitor;
  private final ClusterMemberView members;
  private final BooleanSupplier uncommitted;
  private final LeadershipTransferCoordinator transfers;
  private final Supplier<TableView> table;
  private final UnrestorableRecordsCheck unrestorableRecords;
  private final TrackFileValuePolicy policy;
  private final String self;
  private final boolean vipFollowsLeader;
  private final MaintenanceModeFlag maintenanceMode;
  private final FormerLeaderVipGracePeriod hold;
  private final HandoverToVipHolder vipHolderHandover;
  private volatile boolean holding;
  private volatile boolean stalled;
  private final @Nullable TrackFile track;
  private volatile TrackFileValuePolicy.TrackFileValue currentValue =
      new TrackFileValuePolicy.TrackFileValue(TrackFile.NOT_READY, "the daemon is starting");

  public TrackFileUpdater(
      NodeConfig config,
      MaintenanceModeFlag maintenanceMode,
      ReplicatedLog raft,
      NodeLoop writer,
      Supplier<PromotionState.PromotionSnapshot> promotion,
      Supplier<MemberReadiness> readiness,
      LocalFeedRegistry feeds,
      LocalVipMonitor vipMonitor,
      ClusterMemberView members,
      SuccessorSelector successors,
      BooleanSupplier uncommitted,
      LeadershipTransferCoordinator transfers,
      Supplier<TableView> table,
      UnrestorableRecordsCheck unrestorableRecords,
      HandoverToVipHolder vipHolderHandover,
      LocalReplicaRestorer restorer) {
    this.raft = raft;
    this.writer = writer;
    this.promotion = promotion;
    this.readiness = readiness;
    this.successors = successors;
    this.feeds = feeds;
    this.vipMonitor = vipMonitor;
    this.members = members;
    this.uncommitted = uncommitted;
    this.transfers = transfers;
    this.table = table;
    this.unrestorableRecords = unrestorableRecords;
    this.policy =
        new TrackFileValuePolicy(config, maintenanceMode::isEnabled, restorer::mustKeepGateClosed);
    this.self = config.name();
    this.vipFollowsLeader = config.promotion().drawsAddress();
    this.maintenanceMode = maintenanceMode;
    this.hold = new FormerLeaderVipGracePeriod(config.promotion().deadline());
    this.vipHolderHandover = vipHolderHandover;
    int notReady = TrackFile.trackValueWhenNotReady(config.promotion().gate());
    IntSupplier atEnd = () -> maintenanceMode.isEnabled() ? TrackFile.FORCE_FAULT : notReady;
    this.track =
        config.promotion().trackFile().map(file -> new TrackFile(file, atEnd)).orElse(null);
  }

  public @Nullable Warning warning() {
    return track == null ? null : track.warning();
  }

  /**
   * Returns the current track file value and its reason, or null if no track file is configured.
   */
  public TrackFileValuePolicy.@Nullable TrackFileValue currentTrackValue() {
    return track == null ? null : currentValue;
  }

  /**
   * Returns whether this member, while it had no quorum, wrote its own copy of the replicated
   * records to Pound and the kernel. Becomes false again once another member is the leader.
   */
  public boolean hasRestoredRecordsWithoutQuorum() {
    return policy.hasRestoredRecordsWithoutQuorum();
  }

  /**
   * Overwrites any value left by an earlier process, and then rewrites the track file periodically.
   * Call before any other method.
   */
  public void start(Duration interval) {
    if (track != null) {
      recomputeTrackFileValue();
      awaitFirstTrackFileWrite(CompletableFuture.runAsync(this::writeTrackFile, writer::execute));
      writer.scheduleRepeating(interval, this::writeTrackFile);
    }
  }

  /**
   * Waits for the first write with a timeout, so that a hung disk does not block startup. {@link
   * TrackFile#warning} reports such a disk.
   */
  private static void awaitFirstTrackFileWrite(CompletableFuture<Void> write) {
    try {
      write.get(FIRST_WRITE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      log.warn(
          "The track file was not written within {} ms of startup. Check its disk.",
          FIRST_WRITE_TIMEOUT.toMillis());
    } catch (ExecutionException e) {
      log.error("An internal error prevented the track file from being written.", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Updates keepalived's track file after this member, lacking a quorum, has written its local copy
   * of the replicated records to Pound and the kernel.
   */
  public void onRecordsRestoredWithoutQuorum() {
    policy.onRecordsRestoredWithoutQuorum();
    recomputeTrackFileValue();
  }

  /** Recomputes the track value, and writes the track file if the value has changed. */
  public void recomputeTrackFileValue() {
    PromotionState.PromotionSnapshot view = promotion.get();
    long nanos = System.nanoTime();
    TrackFileValuePolicy.TrackFileValue now =
        policy.trackValueForRoleAndQuorum(
            view,
            raft.status(),
            uncommitted.getAsBoolean(),
            members.hasAnyPeerServedClientsWithoutQuorum(),
            nanos);
    MemberReadiness own = readiness.get();
    boolean yielding =
        transfers.isHandoverRunningOrAboutToStart() && !vipMonitor.vipWatch().holdsVip();
    now = policy.adjustForReadiness(now, own, rankAmongMembers(own), yielding, view, nanos);
    now = policy.lowerPriorityIfPeerMayBeServing(now, reasonToLeaveVipToPeer(), view, nanos);
    if (now.value() == TrackFile.READY) {
      // Lower the track value from READY (100) to DEGRADED (50) if some records could not be
      // written to Pound or the kernel. adjustForReadiness above misses some of these failures,
      // such as a full kernel table, or a failure in a plug-in that does not report readiness.
      String refused = feeds.describeRecordsThatFailedToRestore();
      now =
          refused == null
              ? TrackFileValuePolicy.appendCaveatToReason(now, describeWhyLeaderMayLackSessions())
              : new TrackFileValuePolicy.TrackFileValue(TrackFile.DEGRADED, refused);
    }
    if (vipFollowsLeader && !maintenanceMode.isEnabled()) {
      now = adjustForHandover(now, view, nanos);
      if (now.value() == TrackFile.FORCE_FAULT && vipMonitor.hasVrrpFaultUnrelatedToTrackFile()) {
        now =
            new TrackFileValuePolicy.TrackFileValue(
                TrackFile.CANNOT_SERVE_ALL,
                "this member is waiting for keepalived to leave FAULT state");
      }
    } else {
      holding = false;
    }
    TrackFileValuePolicy.TrackFileValue before = currentValue;
    currentValue = now;
    if (track != null && now.value() != before.value()) {
      log.info("The track file value for keepalived is now {}: {}.", now.value(), now.why());
      writer.execute(this::writeTrackFile);
    }
  }

  private TrackFileValuePolicy.RelativeReadiness rankAmongMembers(MemberReadiness own) {
    if (!vipFollowsLeader || own.resourcesWithProblems().isEmpty()) {
      return TrackFileValuePolicy.RelativeReadiness.BEST;
    }
    if (transfers.canAnotherMemberServeMoreClients()) {
      return TrackFileValuePolicy.RelativeReadiness.SERVES_FEWER_CLIENTS;
    }
    return successors.hasAcceptableSuccessor(other -> MemberReadinessRanking.isBetter(other, own))
        ? TrackFileValuePolicy.RelativeReadiness.BEHIND
        : TrackFileValuePolicy.RelativeReadiness.BEST;
  }

  /**
   * Adjusts the track file value so that a change of leader moves the VIP at most once. A new
   * leader delays taking the VIP from a holder that may still be healthy. A former leader keeps the
   * VIP until its successor is ready.
   */
  private TrackFileValuePolicy.TrackFileValue adjustForHandover(
      TrackFileValuePolicy.TrackFileValue baseValue,
      PromotionState.PromotionSnapshot promotionSnapshot,
      long nowNanos) {
    VipWatch vip = vipMonitor.vipWatch();
    if (baseValue.value() >= TrackFile.DEGRADED) {
      holding = false;
      if (vipHolderHandover.mustDelayVipTakeover(promotionSnapshot, vip)) {
        return new TrackFileValuePolicy.TrackFileValue(
            TrackFile.STANDING_BY,
            "this member was just elected, but does not take the VIP yet because the current VIP"
                + " holder may still be healthy");
      }
      if (vipHolderHandover.hasJustSteppedDownForVipHolder(vip)) {
        return new TrackFileValuePolicy.TrackFileValue(
            TrackFile.STANDING_BY, "this member has handed leadership to the VIP holder");
      }
      hold.allowKeepingVipAfterStepDown();
      return baseValue;
    }
    FormerLeaderVipGracePeriod.VipLocation where =
        vip.holdsVip()
            ? FormerLeaderVipGracePeriod.VipLocation.HERE
            : vip.mayHoldVip()
                ? FormerLeaderVipGracePeriod.VipLocation.UNKNOWN
                : FormerLeaderVipGracePeriod.VipLocation.ELSEWHERE;
    holding =
        hold.shouldKeepVip(
            where,
            !transfers.canAnotherMemberServeMoreClients(),
            hasSuccessorRestoredAllRecords(),
            nowNanos);
    return holding
        ? new TrackFileValuePolicy.TrackFileValue(
            TrackFile.DEGRADED, "this member is keeping the VIP until the next leader takes it")
        : baseValue;
  }

  private boolean hasSuccessorRestoredAllRecords() {
    String leader = raft.status().leader();
    NodeState state = leader == null || leader.equals(self) ? null : members.state(leader);
    return state == NodeState.VERIFIED || state == NodeState.INGESTING;
  }

  /**
   * Returns whether this former leader is keeping the VIP until the next leader is ready to take
   * it. Thread-safe.
   */
  public boolean isKeepingVipUntilNextLeaderIsReady() {
    return holding;
  }

  /**
   * Returns whether this host may still hold the VIP and has a VRRP priority that is high enough to
   * keep it (a track file value of at least {@link TrackFile#DEGRADED}). This can be true during an
   * election, whereas {@link #isKeepingVipUntilNextLeaderIsReady} applies only to a former leader
   * that waits for its successor.
   */
  public boolean mayRetainVip() {
    return currentValue.value() >= TrackFile.DEGRADED && vipMonitor.vipWatch().mayHoldVip();
  }

  /**
   * Returns the longest time for which this member keeps the VIP after it stops being the leader,
   * while it waits for the new leader to become ready.
   */
  public Duration maxTimeToKeepVipAfterStepDown() {
    return hold.maxTimeToKeepVipAfterStepDown();
  }

  /**
   * Lowers the track file value while the node thread is stalled and cannot update it. The lowered
   * value does not put keepalived into FAULT state, so the VIP stays if no other member can take
   * it. Called on the thread that detects stalls.
   */
  public void setNodeThreadStalled(boolean isStalled) {
    if (stalled != isStalled) {
      stalled = isStalled;
      writer.execute(this::writeTrackFile);
    }
  }

  private void writeTrackFile() {
    if (track != null) {
      track.write(
          stalled
              ? Math.min(currentValue.value(), TrackFile.CANNOT_SERVE_ALL)
              : currentValue.value());
    }
  }

  /**
   * Explains why another member may be serving clients whose sessions have never been replicated.
   * Taking the VIP from that member would lose those sessions. Returns null in any of these cases:
   *
   * <ul>
   *   <li>The replicated state already has records.
   *   <li>This host may be serving the clients itself.
   *   <li>No other member can be serving clients.
   * </ul>
   */
  private @Nullable String reasonToLeaveVipToPeer() {
    boolean served = vipMonitor.vipWatch().mayHoldVip() || uncommitted.getAsBoolean();
    if (served || !table.get().counts().isEmpty()) {
      return null;
    }
    if (members.hasAnyPeerServedClientsWithoutQuorum()) {
      return "another member has served clients and must become leader first to replicate its"
          + " sessions";
    }
    List<String> uncontacted = members.balancersWithoutStatusMessage();
    if (!uncontacted.isEmpty()) {
      return String.join(", ", uncontacted)
          + " has never been reachable from this member, and may be serving clients";
    }
    return raft.status().quorum()
        ? null
        : "without a quorum, this member cannot tell which member serves clients";
  }

  private @Nullable String describeWhyLeaderMayLackSessions() {
    String left = unrestorableRecords.describeUnrestorableRecords();
    if (left != null) {
      return "this member does not restore " + left;
    }
    return vipMonitor.vipWatch().isVipLocationKnown() || !table.get().counts().isEmpty()
        ? null
        : "the replicated state is empty, and this member cannot tell which member serves clients"
            + " because promotion.vip is not set";
  }

  /** Returns the value that keepalived sees, which is 0 if no track file is configured. */
  public int currentTrackFileValue() {
    return track == null ? TrackFile.NOT_READY : currentValue.value();
  }

  /**
   * Returns a readiness problem if the VIP must follow the leader but keepalived's track file
   * cannot be written.
   */
  public Readiness checkTrackFileWritable() {
    return vipFollowsLeader && warning() != null
        ? Readiness.unavailable("the track file for keepalived cannot be written")
        : Readiness.READY;
  }

  /**
   * Writes to keepalived's track file the VRRP priority adjustment that applies after ssyncd has
   * exited. Call on the thread that writes the track file.
   */
  public void close() {
    if (track != null) {
      track.close();
    }
  }
}
