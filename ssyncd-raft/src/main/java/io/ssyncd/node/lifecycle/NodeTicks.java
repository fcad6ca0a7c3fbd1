package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Role;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.leader.Promotion;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.members.Notice;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives a member's components: runs their periodic tasks, and dispatches events from the Raft log,
 * the replicated state and the VIP monitor.
 */
public final class NodeTicks {
  private static final Duration RETRY_REFUSED = Duration.ofSeconds(30);
  private static final Logger log = LoggerFactory.getLogger(NodeTicks.class);

  private final NodeParts parts;
  private volatile @Nullable Warning halt;
  private String standing = "";
  private String ledBy = "";
  private boolean closing;
  private volatile long tickedNanos = System.nanoTime();

  NodeTicks(NodeParts parts) {
    this.parts = parts;
  }

  /**
   * Registers the listeners and request handlers. Call before the Raft log starts, so that no entry
   * is missed.
   */
  public void begin() {
    parts.table.onApplied(new TableNews(parts.threads.node(), this::tableChanged));
    parts.table.onApplied(parts.clears);
    parts.table.onApplied(parts.purgedFiles);
    parts.table.onApplied(parts.followerWrites);
    parts.table.onApplied(parts.merge);
    parts.table.onApplied(parts.diffs.listener());
    parts.raft.answer(parts.services.answering(parts.merge.answering(parts.diffs)));
    parts.services.start(
        parts.raft, parts.proposer, parts.tuning.commandMost(), parts.members, parts.table);
    parts.traffic.begin();
    parts.recovery.lookWhetherFirst();
    parts.track.begin(parts.tuning.trackEvery());
    parts.threads.node().execute(parts.changes::look);
  }

  /**
   * Opens the local endpoints and starts the periodic tasks. Call after the Raft log has started.
   */
  public void joined() {
    NodeLoop loop = parts.threads.node();
    if (!parts.config.witness()) {
      loop.execute(parts.feeds::reconcile);
      parts.clears.begin();
      loop.every(RETRY_REFUSED, parts.feeds::retryRefused);
    }
    Duration tick = parts.config.log().electionTimeout().dividedBy(5);
    loop.every(tick, this::tick);
    loop.every(parts.tuning.noticeEvery(), this::compareMembers);
    parts.threads.watch().every(parts.tuning.vipPoll(), parts.traffic::look);
    parts.stallWatch.begin();
    parts.threads.keep().every(parts.tuning.vipPoll(), parts.freshness::keep);
  }

  /**
   * Handles a Raft role change. Called on the log's thread; aborts fenced writes immediately and
   * leaves the rest to the node thread.
   */
  public void roleChanged(Role role, long term) {
    parts.promotion.fence(role, term);
    parts.followerWrites.fence(role);
    parts
        .threads
        .node()
        .execute(
            () -> {
              log.debug("This member's Raft role is {} in term {}.", role, term);
              parts.promotion.role(role, term);
              tick();
            });
  }

  public void halted(String reason) {
    halt = WarningCatalogue.HALTED.with(reason);
    parts.promotion.fence(Role.INACTIVE, 0);
    parts.followerWrites.fence(Role.INACTIVE);
    parts
        .threads
        .node()
        .execute(
            () -> {
              log.error("The Raft log has halted, so this member no longer replicates: {}", reason);
              parts.promotion.role(Role.INACTIVE, 0);
            });
  }

  /** Returns a warning with the cause if the Raft log has halted, or null. Thread-safe. */
  @Nullable Warning halt() {
    return halt;
  }

  /**
   * Returns how long the node thread has made no progress. Thread-safe; meaningful after {@link
   * #joined}.
   */
  public Duration stalled() {
    return Duration.ofNanos(System.nanoTime() - tickedNanos);
  }

  /**
   * Re-evaluates leadership and the track file after maintenance mode was turned on or off.
   * Thread-safe.
   */
  public void serviceChanged() {
    parts.threads.node().execute(this::trafficMoved);
  }

  /** Stops this member from requesting leadership, because it is shutting down. */
  void closing() {
    closing = true;
  }

  /** Re-evaluates the member's state and publishes it after the VIP arrived or left. */
  void trafficMoved() {
    tick();
    parts.announcer.publish();
  }

  /** Notifies the listeners, keepalived and the other members of a new promotion state. */
  void stateChanged() {
    if (parts.promotion.leads()) {
      ledBy =
          parts.config
              .name(); // The leader is recorded above, because the periodic check could miss a
                       // short term.
    }
    parts.changes.look();
    lookAtLeader(parts.raft.status());
    parts.readiness.update();
    parts.track.updateTrack();
    parts.announcer.publish();
  }

  /**
   * Rechecks the epoch and the set of replicated farms after an OPEN entry, a command or a snapshot
   * was applied.
   */
  private void tableChanged() {
    parts.promotion.tableChanged();
    if (!parts.config.witness()) {
      parts.feeds.reconcile();
    }
  }

  private void tick() {
    tickedNanos = System.nanoTime();
    LogStatus now = parts.raft.status();
    VipWatch vip = parts.traffic.vip();
    Promotion promotion = parts.promotion;
    parts.lease.tick(now, promotion.leaderTerm());
    promotion.tick(now, vip.here());
    parts.readiness.update();
    MemberReadiness readiness = parts.readiness.own();
    if (parts.config.witness()) {
      parts.transfers.tickAside(promotion.leads());
    } else if (parts.outOfService.is()) {
      parts.transfers.observeReadiness(readiness);
      parts.transfers.tickAside(promotion.leads());
    } else {
      parts.transfers.tickVip(leadsAway(), readiness);
      parts.transfers.tickReadiness(promotion.leads(), readiness);
      if (!closing) {
        // A keepalived that was killed leaves the VIP behind, although traffic goes elsewhere.
        parts.vipFollower.tick(now, vip.holds() && !parts.traffic.isKeepalivedGone());
        parts.leadershipReturn.tick(promotion.view(), vip, readiness);
        parts.recovery.tick(
            now,
            promotion.view(),
            parts.successors.losesLess(now.leader(), readiness),
            parts.track.wrote(),
            this::committed);
      }
    }
    LeaderFeeds leading = promotion.feeds();
    if (leading != null) {
      leading.resyncRefused(parts.limits);
    }
    parts.freshness.note(now, parts.table.appliedIndex());
    parts.merge.tick(parts.feeds.all());
    parts.followerWrites.tick(now, promotion.view().state());
    parts.changes.tick(now);
    lookAtLeader(now);
    parts.track.updateTrack();
  }

  private void lookAtLeader(LogStatus now) {
    parts.leaders.look(
        now,
        leader ->
            leader.equals(parts.config.name())
                ? parts.promotion.view().state()
                : parts.members.state(leader));
  }

  private CompletableFuture<Void> committed() {
    LeaderFeeds leading = parts.promotion.feeds();
    return leading == null ? new CompletableFuture<>() : leading.committed();
  }

  /**
   * Returns whether this member leads without holding the VIP, and its promotion has finished or
   * passed the deadline.
   */
  private boolean leadsAway() {
    PromotionState.View view = parts.promotion.view();
    long age = System.nanoTime() - view.electedNanos();
    return view.leads()
        && !parts.traffic.vip().here()
        && (view.verified() || age >= parts.config.promotion().deadline().toNanos());
  }

  private void compareMembers() {
    parts.members.sample(parts.raft.status());
    parts.recordsClock.look(parts.members.known(), parts.config.name());
    tellStanding();
    boolean leads = parts.promotion.leads();
    parts.followerTraffic.tick(leads, parts.feeds.all());
    reviewSinks(parts.raft.status().leader());
    if (!leads) {
      learnMaintenance();
    }
    learnLeadersConfigurations();
    parts.readiness
        .update(); // Publish directly after the update, because the handover hold-down assumes that
                   // status
    // messages are current when sent.
    parts.announcer.publish();
    parts.readinessLog.update(parts.members.readiness(parts.readiness.reported()));
    parts.digests.tick(leads);
    parts.diffs.tick();
  }

  /**
   * Passes the leader's list of enabled and disabled backends to the local endpoints, so that this
   * member applies it when it becomes leader.
   */
  private void learnMaintenance() {
    SortedMap<String, Bytes> leaders = parts.members.maintenance(parts.raft.status().leader());
    for (LocalFeed local : parts.feeds.all()) {
      Bytes what = leaders.get(local.feed().name());
      if (what != null) {
        local.tell(endpoint -> endpoint.learnMaintenance(what));
      }
    }
  }

  /**
   * Passes the leader's configuration digests to the endpoints, so that each can tell whether a
   * missing backend is missing only on this host.
   */
  private void learnLeadersConfigurations() {
    String leader = parts.raft.status().leader();
    for (Members.Known known : parts.members.known()) {
      Notice notice = known.notice();
      if (notice != null && known.member().name().equals(leader)) {
        Map<String, String> digests =
            parts.config.name().equals(leader) ? Map.of() : notice.configurations();
        for (LocalFeed local : parts.feeds.all()) {
          Optional<String> digest = Optional.ofNullable(digests.get(local.feed().name()));
          local.tell(endpoint -> endpoint.learnLeadersConfiguration(digest));
        }
      }
    }
  }

  /**
   * Clears write failures that are obsolete, for example because another member has become leader.
   */
  private void reviewSinks(@Nullable String leader) {
    boolean left = leader != null && !leader.equals(ledBy) && !leader.equals(parts.config.name());
    ledBy = leader == null ? ledBy : leader;
    for (LocalFeed local : parts.feeds.all()) {
      if (left) {
        local.health().forget(SinkState.FAILED);
        local.health().forget(SinkState.PARTIAL);
      }
      local.review(parts.table, System.nanoTime());
    }
  }

  /** Logs membership problems once per change. The status output shows them continuously. */
  private void tellStanding() {
    String now =
        Stream.concat(
                Optional.ofNullable(parts.raft.outside()).stream(),
                Optional.ofNullable(parts.membersDiffer()).map(Warning::text).stream())
            .collect(Collectors.joining("; "));
    if (!now.equals(standing)) {
      standing = now;
      if (now.isEmpty()) {
        log.info("This member belongs to the cluster, and ssyncd.conf lists the same members.");
      } else {
        log.warn("{}", now);
      }
    }
  }
}
