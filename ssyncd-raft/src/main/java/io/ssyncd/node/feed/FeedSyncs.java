package io.ssyncd.node.feed;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.Role;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.feed.FeedWriter.WriteTrigger;
import io.ssyncd.node.internal.FollowedSinks;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.ClearOrPurgeWatermark;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Runs the {@link FeedSync} of every feed, and holds what they share: the member's situation, the
 * order of the record kinds and the CPU budget. Confined to the node thread, except for the {@link
 * TableListener} methods and where noted.
 *
 * <p>A <em>round</em> writes all records of all feeds, one record kind after the other. A leader
 * term begins with one, and so does serving without a quorum. The second kind of round raises the
 * member's VRRP priority only if it holds the VIP, so that it cannot take the VIP from a balancer
 * with newer sessions.
 */
public final class FeedSyncs implements TableListener {
  private static final Logger log = LoggerFactory.getLogger(FeedSyncs.class);

  /** What the loops need to know about their member. No method blocks, unless it says so. */
  public interface Member {
    LogStatus status();

    NodeState state();

    /**
     * Returns whether the member has applied the committed log once, and knows the cluster time.
     */
    boolean isCaughtUp();

    /** Thread-safe. */
    VipWatch vip();

    /** Makes the last known replica include the member's whole log. Blocks. */
    void loadLastKnown() throws IOException, InterruptedException;

    /** Called when a feed was promoted or lost, or a round has ended. */
    void onProgress();
  }

  /**
   * What the leadership policy contributes to {@link WritePolicy.Outage}.
   *
   * @param mayServe false for a witness, in maintenance mode and during the shutdown
   */
  public record Serving(boolean mayServe, boolean holdsVip, boolean strictGate, boolean hopeless) {}

  final MemberRuntime runtime;
  final NodeLoop loop;
  final NodeTuning tuning;
  final WritePolicy policy;
  final TableView table;
  final TableView lastKnown;

  private final String self;
  private final Member member;
  private final ToLongFunction<Kind> aheadMs;
  private final DeadlineTimer timer;
  private final List<FeedSync> syncs = new CopyOnWriteArrayList<>();
  private final GracePeriod steppedDown = new GracePeriod(FeedSync.SERVING_GRACE_PERIOD);
  private volatile NodeConfig.Materialise config;
  private volatile CpuBudget budget;
  private @Nullable LeaderTerm term;
  private Serving serving = new Serving(false, false, false, false);
  private @Nullable Outage outage;
  private boolean hadQuorum;
  private boolean restored;
  private MemberRuntime.@Nullable Worker loader;

  /** One period without a quorum. */
  private static final class Outage {
    final long startNanos;
    long nextLoadNanos;
    boolean servingAlone;
    boolean hadRoundWithVip;
    boolean loaded;
    volatile boolean roundEnded;

    Outage(long nowNanos) {
      startNanos = nowNanos;
      nextLoadNanos = nowNanos;
    }
  }

  /**
   * @param table the replicated state with this host's times
   * @param lastKnown the same for the last known replica
   * @param aheadMs how far the times in the log are ahead of those
   */
  public FeedSyncs(
      MemberRuntime runtime,
      NodeLoop loop,
      NodeConfig config,
      NodeTuning tuning,
      TableView table,
      TableView lastKnown,
      ToLongFunction<Kind> aheadMs,
      Member member) {
    this.runtime = runtime;
    this.loop = loop;
    this.tuning = tuning;
    this.table = table;
    this.lastKnown = lastKnown;
    this.aheadMs = aheadMs;
    this.member = member;
    this.self = config.name();
    this.config = config.materialise();
    this.budget = new CpuBudget(runtime, this.config.cpuPercent());
    this.policy =
        new WritePolicy(
            config.promotion().deadline(),
            Duration.ofMillis(PolicySettings.of(config, tuning).minOutage()));
    this.timer = loop.newTimer(this::run);
  }

  public void reconfigure(NodeConfig.Materialise next) {
    if (next.cpuPercent() != config.cpuPercent()) {
      budget = new CpuBudget(runtime, next.cpuPercent());
    }
    config = next;
  }

  public void onOpened(LocalFeed local) {
    if (local.isOpen()) {
      FeedSync sync = new FeedSync(this, local);
      local.setWriteRequestHandler(() -> loop.execute(() -> requestWrite(sync)));
      local.readiness().setInSyncCheck(sync::isInSync);
      local
          .changeForwardingSwitch()
          .setUnwrittenRecordCountSupplier(sync::countUnwrittenForwardedRecords);
      syncs.add(sync);
      syncs.sort(Comparator.comparingInt(each -> each.local().feed().kind().code()));
    }
  }

  public void beforeEndpointCloses(LocalFeed local) {
    syncs.removeIf(each -> each.local().equals(local));
  }

  /** Interrupts a read of the log. Closing the endpoints ends the writes. */
  public void close() {
    serving = new Serving(false, false, false, false);
    if (loader != null) {
      loader.interrupt();
    }
  }

  void requestWrite(FeedSync sync) {
    sync.onWriteRequested();
    run();
  }

  /** Starts the round of a term whose first entry is applied. */
  void beginTerm(LeaderTerm newTerm) {
    term = newTerm;
  }

  void endTerm() {
    term = null;
  }

  FeedSync syncOf(LocalFeed local) {
    return syncs.stream().filter(each -> each.local().equals(local)).findFirst().orElseThrow();
  }

  /** Cancels the standby's writes that a new role does not permit. Thread-safe. */
  public void fence(Role role) {
    if (role != Role.FOLLOWER) {
      syncs.stream().filter(each -> !each.local().isActiveActive()).forEach(FeedSync::fence);
    }
  }

  public void setServing(Serving next) {
    serving = next;
  }

  /** Returns whether the feeds have had all records since this member last followed a leader. */
  public boolean isRestored() {
    return restored;
  }

  public void setRestored(boolean value) {
    restored = value;
  }

  /** Returns whether this outage's first round has ended, even if it has failed. */
  public boolean hasRoundEndedWithoutQuorum() {
    return outage != null && outage.roundEnded;
  }

  /** Looks for losses, and starts the writes that are due. Call several times a second. */
  public void tick() {
    run(/* poll= */ true);
  }

  /** Starts the writes that are due. */
  void run() {
    run(/* poll= */ false);
  }

  private void run(boolean poll) {
    long now = runtime.nanoTime();
    boolean isStandby = member.state() == NodeState.FOLLOWER;
    if (!isStandby) {
      steppedDown.restart(now);
    }
    WritePolicy.Member situation = situation(now, isStandby);
    if (outage != null && policy.servesAlone(situation, isActiveActive())) {
      serveAlone(outage);
    }
    boolean earlierKindsDone = true;
    boolean done = true;
    Kind kind = null;
    for (FeedSync sync : syncs) {
      LocalFeed local = sync.local();
      if (local.feed().kind() != kind) {
        kind = local.feed().kind();
        earlierKindsDone = done;
      }
      if (!keeps(local) || (!isStandby && !local.isActiveActive())) {
        sync.stopFollowing();
      }
      sync.decide(situation, earlierKindsDone);
      if (poll) {
        sync.poll();
        sync.decide(situation, earlierKindsDone);
      }
      sync.advance();
      done &= !sync.delaysLaterKinds();
    }
    if (outage != null && Lists.any(syncs, FeedSync::needsLastKnownReplica)) {
      startLoadIfNeeded(outage);
    }
  }

  private WritePolicy.Member situation(long nowNanos, boolean isStandby) {
    LogStatus status = member.status();
    hadQuorum |= status.quorum();
    if (status.quorum() || !serving.mayServe()) {
      outage = null;
    } else if (outage == null) {
      outage = new Outage(nowNanos);
    }
    String leader = status.leader();
    boolean follows =
        isStandby
            && status.role() == Role.FOLLOWER
            && status.quorum()
            && leader != null
            && !leader.equals(self);
    return new WritePolicy.Member(
        term != null && term.holds()
            ? WritePolicy.Role.LEADER
            : follows ? WritePolicy.Role.FOLLOWER : WritePolicy.Role.NONE,
        member.isCaughtUp(),
        outage == null
            ? null
            : new WritePolicy.Outage(
                Duration.ofNanos(nowNanos - outage.startNanos),
                serving.holdsVip(),
                serving.strictGate(),
                restored,
                hadQuorum,
                serving.hopeless()));
  }

  private boolean isActiveActive() {
    return Lists.any(syncs, each -> each.local().isActiveActive());
  }

  private void serveAlone(Outage current) {
    boolean vipArrived = serving.holdsVip() && !current.hadRoundWithVip;
    if (!restored && (!current.servingAlone || vipArrived)) {
      if (!current.servingAlone) {
        log.warn(
            "There is no quorum, so this member may have to serve alone. Restoring records from the"
                + " local replica.");
      }
      current.hadRoundWithVip |= serving.holdsVip();
      syncs.forEach(FeedSync::beginRound);
    }
    if (!current.servingAlone && current.loaded) {
      // The refill of an HAProxy has loaded the replica, so no load will report this round.
      loop.execute(this::onProgress);
    }
    current.servingAlone = true;
    startLoadIfNeeded(current);
  }

  private void startLoadIfNeeded(Outage current) {
    if (!current.loaded && loader == null && runtime.nanoTime() - current.nextLoadNanos >= 0) {
      loader = runtime.start("ssyncd-replica-" + self, () -> load(current));
    }
  }

  private void load(Outage current) {
    boolean loaded = false;
    try {
      member.loadLastKnown();
      loaded = true;
    } catch (IOException | RuntimeException e) {
      log.atLevel(current.roundEnded ? Level.DEBUG : Level.WARN)
          .log("The local replica could not be loaded from the Raft log: {}", e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    boolean result = loaded;
    loop.execute(
        () -> {
          loader = null;
          current.loaded = result;
          current.nextLoadNanos = runtime.nanoTime() + tuning.transferPause().toNanos();
          current.roundEnded |= !hasLastKnownRecords();
          onProgress();
          run();
        });
  }

  /** An empty replica must not make the member look ready. */
  boolean hasLastKnownRecords() {
    return outage != null && outage.loaded && lastKnown.appliedIndex() > 0;
  }

  boolean isServingAlone() {
    return outage != null && outage.servingAlone;
  }

  void onProgress() {
    Outage current = outage;
    boolean allFeeds =
        serving.holdsVip() || serving.strictGate() || (current != null && current.hadRoundWithVip);
    List<FeedSync> round = Lists.filter(syncs, each -> allFeeds || each.local().isActiveActive());
    if (current != null
        && current.servingAlone
        && hasLastKnownRecords()
        && round.stream().allMatch(FeedSync::wasAttempted)) {
      if (!current.roundEnded && !restored) {
        logEndOfRound(Lists.map(round, each -> each.hasSucceeded() ? null : each.local().feed()));
      }
      current.roundEnded = true;
      restored |= current.hadRoundWithVip && Lists.any(round, FeedSync::hasSucceeded);
    }
    member.onProgress();
  }

  private void logEndOfRound(List<Feed> failed) {
    if (failed.isEmpty()) {
      log.info("The local replica is restored, up to log entry {}.", lastKnown.appliedIndex());
    } else {
      log.warn("The restore from the local replica has failed for {}, and is retried.", failed);
    }
  }

  void runBy(long nanos) {
    timer.runBy(nanos);
  }

  /** A standby's backoff stays short, because it is not ready until a write succeeds. */
  Backoff newBackoff(WriteTrigger trigger) {
    return switch (trigger) {
      case PROMOTION -> new Backoff(tuning.sinkRetry(), tuning.sinkRetryMax());
      case STANDBY_SYNC -> new Backoff(Duration.ofSeconds(2), Duration.ofSeconds(5));
      case OPERATOR -> new Backoff(tuning.transferPause(), Duration.ofSeconds(15));
    };
  }

  boolean keeps(LocalFeed local) {
    return !config.isNone() && config.keeps(local.feed());
  }

  Duration pause(Kind kind) {
    return config.pause(kind);
  }

  CpuBudget budget() {
    return budget;
  }

  boolean isExemptFromCpuLimit(LocalFeed local) {
    return local.isActiveActive() || config.exemptFromCpuLimit().contains(local.feed().kind());
  }

  boolean mayHoldVip() {
    return member.vip().mayHoldVip();
  }

  boolean mayReceiveClients() {
    return member.vip().mayReceiveClients();
  }

  /** A former leader may still have clients, unless the VIP is known to be elsewhere. */
  boolean mayPoundHaveClients(long nowNanos) {
    return member.vip().holdsVip() || (steppedDown.isTolerating(nowNanos) && mayReceiveClients());
  }

  public boolean writesAnyFeedOnCommit() {
    return Lists.any(syncs, each -> writesOnCommit(each.local()));
  }

  /** Returns whether a feed has standby sync without a pause. Thread-safe. */
  public boolean writesOnCommit(LocalFeed local) {
    return keeps(local) && pause(local.feed().kind()).isZero();
  }

  /** Returns whether a feed's writes wait for an interval or the CPU budget. */
  public boolean hasTimedStandbySync() {
    return Lists.any(
        syncs,
        each -> {
          Kind kind = each.local().feed().kind();
          return keeps(each.local())
              && !(pause(kind).isZero() && config.exemptFromCpuLimit().contains(kind));
        });
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (outcome != Outcome.APPLIED) {
      return;
    }
    if (entry instanceof Entry.Batch batch) {
      onChanged(index, batch.mutations(), /* mayWrite= */ true);
    } else if (entry instanceof Entry.Purge purge) {
      onChanged(index, purge.deletes(), /* mayWrite= */ false);
    } else if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear
        && !clear.equals(ClearOrPurgeWatermark.NO_OP)) {
      onAllChanged(index);
    } else if (entry instanceof Entry.Restore restore
        && restore.step() instanceof Entry.RestoreStep.End) {
      restored(index);
    }
  }

  @Override
  public void restored(long index) {
    syncs.forEach(each -> each.local().backlog().onReplicatedStateReplacedBySnapshot());
    onAllChanged(index);
  }

  private void onAllChanged(long index) {
    for (FeedSync sync : syncs) {
      sync.local().onRecordsChanged(List.of());
      runIf(sync.onChanged(index, Set.of(), /* mayWrite= */ false));
    }
  }

  /** The sinks learn of all changes, because a new leader's write can be incremental. */
  private void onChanged(long index, List<Mutation> mutations, boolean mayWrite) {
    if (mutations.isEmpty()) {
      return;
    }
    Set<Scope> touched = null;
    for (FeedSync sync : syncs) {
      LocalFeed local = sync.local();
      local.onRecordsChanged(inLocalTime(local.feed().kind(), mutations));
      if (sync.progress() != null) {
        touched = touched == null ? changedScopes(mutations) : touched;
        Set<Scope> its = new HashSet<>(Lists.filter(touched, local::acceptsRecordsFrom));
        runIf(!its.isEmpty() && sync.onChanged(index, its, mayWrite));
      }
    }
  }

  /** Only Pound's sink reads the times of the changes. */
  private List<Mutation> inLocalTime(Kind kind, List<Mutation> mutations) {
    return kind.isProxy() ? ClusterTime.later(mutations, -aheadMs.applyAsLong(kind)) : mutations;
  }

  private void runIf(boolean needed) {
    if (needed) {
      loop.execute(this::run);
    }
  }

  /** Compares all records of a feed, in whichever direction it is replicated. */
  public void compareAgain(LocalFeed local) {
    if (local.isIngesting() && !local.isActiveActive()) {
      local.resync();
      return;
    }
    for (FeedSync sync : Lists.filter(syncs, each -> each.local().equals(local))) {
      local.onRecordsChanged(List.of());
      runIf(sync.onChanged(0, Set.of(), /* mayWrite= */ false));
    }
  }

  /** Has replicated records written to a feed that has just lost them. */
  public void writeAgain(LocalFeed local, List<SessionKey> keys) {
    List<Mutation> puts = Lists.map(Lists.map(keys, table::get), Mutation.Put::new);
    for (FeedSync sync : syncs) {
      if (sync.local().equals(local) && !puts.isEmpty() && !sync.onForwarded(keys)) {
        local.onRecordsChanged(puts);
        boolean unused = sync.onChanged(0, changedScopes(puts), /* mayWrite= */ false);
      }
    }
    run();
  }

  /**
   * Returns the farms, tables and maps that the mutations change. Avoids allocating a {@link Scope}
   * per mutation, because most batches affect only one.
   */
  private static Set<Scope> changedScopes(List<Mutation> mutations) {
    Set<Scope> touched = new HashSet<>();
    String name = "";
    Kind kind = null;
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.ClearScope clear) {
        touched.add(clear.scope());
        continue;
      }
      SessionKey key =
          mutation instanceof Mutation.Put put
              ? put.session().key()
              : ((Mutation.Delete) mutation).key();
      if (key.kind() != kind || !key.scopeName().equals(name)) {
        name = key.scopeName();
        kind = key.kind();
        touched.add(key.scope());
      }
    }
    return touched;
  }

  /** Returns the standby sync status, including its CPU usage. Thread-safe. */
  public FollowedSinks standbySyncStatus() {
    return new FollowedSinks(
        budget.averageCoresUsedInLastMinute(runtime.nanoTime()),
        budget.limitInCores(),
        following().stream().map(StandbyProgress::status).toList());
  }

  private List<StandbyProgress> following() {
    List<StandbyProgress> all = Lists.map(syncs, FeedSync::progress);
    all.sort(Comparator.comparing(StandbyProgress::feed));
    return all;
  }

  /** Returns how long each feed has been waiting for its initial sync. Thread-safe. */
  public Map<Feed, Duration> initialSyncWaits() {
    Map<Feed, Duration> waits = new HashMap<>();
    following().forEach(each -> waits.put(each.feed(), each.initialSyncWait(runtime.nanoTime())));
    return waits;
  }

  /** Returns a warning about the feeds whose initial sync is slow. */
  public static @Nullable Warning syncLagWarning(List<Feed> slow) {
    return slow.isEmpty()
        ? null
        : PoundWarning.NOT_KEPT_CURRENT.createWarning(
            slow.stream()
                .sorted()
                .map(feed -> feed + ": the initial sync is still in progress")
                .collect(
                    Collectors.joining(
                        "; ", "The standby sync on this member is incomplete (", ").")));
  }
}
