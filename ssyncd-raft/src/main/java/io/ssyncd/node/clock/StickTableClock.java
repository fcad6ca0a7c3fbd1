package io.ssyncd.node.clock;

import io.ssyncd.log.Role;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The clock of the replicated stick entries, which ignores the steps of every wall clock. Followers
 * copy it from the leader, and a starting member from any member that knows it. Thread-safe.
 *
 * <p>Each daemon dates its local entries by the monotonic clock. The leader publishes the shared
 * clock as an offset from its wall clock. A new leader keeps that clock if its own differs by 2 s
 * or more, unless more members agree with its own. Otherwise it converts the entries like kernel
 * records.
 *
 * <h2>Conversions after a step</h2>
 *
 * <ul>
 *   <li>If most wall clocks are stepped, the leader repeats its promotion 10 s later to convert the
 *       entries.
 *   <li>Proposed and forwarded entries wait for that conversion, and then for up to 6 s until their
 *       sender has copied the new clock.
 *   <li>A standby neither writes nor forwards stick entries from the start of that promotion until
 *       it has copied the clock, because it cannot compare their times. It waits at most 30 s for
 *       the first converted entries, and 5 min in all.
 *   <li>A leader that gets the VIP later than that repeats its promotion first.
 *   <li>If a leader dies while it sets entries back, the next one sets back only those that lie in
 *       the future. The other entries can expire late by the size of the step.
 * </ul>
 *
 * <h2>After all daemons were down</h2>
 *
 * <p>The clock starts from the median of the reachable members' clocks. The one in {@link
 * StickTableClockFile} applies while a restarted daemon is alone, and breaks a tie between the wall
 * clocks. If a majority of the members has saved the same clock, it prevails over all wall clocks,
 * and the leader converts the entries.
 */
public final class StickTableClock {
  /** The kind of the records that use this clock. */
  public static final Kind KIND =
      Lists.filter(List.of(Kind.values()), Kind::ignoresClockSteps).get(0);

  /** A member publishes this value and uses cluster time until it leads or copies the clock. */
  static final long UNKNOWN = MemberStatusMessage.UNKNOWN_CLOCK;

  /** In place of {@link #UNKNOWN}, a member publishes this plus the offset of its saved clock. */
  private static final long SAVED = Long.MIN_VALUE / 2;

  /** Smaller published values come from a member that does not know the clock yet. */
  private static final long LEAST_KNOWN = SAVED / 2;

  /** A step shows in a member's clock samples and in its status message at different times. */
  static final long CONFIRMATION_MS = 3000;

  private static final long JUMP_MS = HostClock.LEAST_JUMP.toMillis();
  private static final long SLACK_MS = LeaderClockOffset.MIN_CORRECTION.toMillis();

  private final HostClock host;
  private final GracePeriod wallClocksDiffer = new GracePeriod(Duration.ofSeconds(10));
  private List<MemberInfo> members = List.of();
  private volatile long aheadMs;

  /** Whether this member has led, or has copied the clock, since its start. */
  private boolean known;

  /** The {@link #aheadMs} that an earlier daemon has saved, here or on another member. */
  private @Nullable Long inheritedMs;

  private @Nullable Long savedMs;

  /** Whether enough wall clocks differ from this clock for a new leader to convert the entries. */
  private volatile boolean mayBeOutvoted;

  /** The last epoch whose entries are known to use this copy of the clock. */
  private volatile long settledEpoch;

  private long observedEpoch;

  /** Bounds the wait for the end of a conversion, in case the prediction is wrong. */
  private final GracePeriod endAwaited = new GracePeriod(Duration.ofMinutes(5));

  /** Bounds the wait for its first batch, because the leader may be waiting for the VIP. */
  private final GracePeriod startAwaited = new GracePeriod(Duration.ofSeconds(30));

  /** The leader gives up before its followers, so that it does not convert while they write. */
  private final GracePeriod ownStartAwaited = new GracePeriod(Duration.ofSeconds(25));

  /**
   * The last epoch in which a conversion by a step has committed entries. It is 0 if there is none,
   * or once this copy of the clock has followed the conversion.
   */
  private long convertedEpoch;

  /** The last leader seen, or empty if that leader may still convert the entries. */
  private String leader = "";

  /** The monotonic time at which this copy last agreed with the leader's. */
  private long agreedAtMs;

  private long leaderWallBehindMs;
  private long lastLogTimeMs;

  /**
   * Whether this leader is about to set the clock by a step, but has not converted the entries yet.
   */
  private boolean converting;

  /** The monotonic time until which a conversion can hold proposals back. */
  private long holdUntilMs = Long.MIN_VALUE;

  StickTableClock(HostClock host) {
    this.host = host;
  }

  /** Returns how far this clock is ahead of {@link HostClock#unsteppedMillis}. */
  public long aheadMs() {
    return aheadMs;
  }

  /** Returns the value for the status message. */
  public synchronized long aheadOfWallMs() {
    if (known) {
      return aheadMs - host.steppedMillis();
    }
    return savedMs == null ? UNKNOWN : SAVED + savedMs - host.steppedMillis();
  }

  /** Takes the previous daemon's {@link #aheadMs}. Call before the first update. */
  public synchronized void inherit(long ms) {
    inheritedMs = ms;
    savedMs = ms;
    aheadMs = guess(host.steppedMillis());
  }

  /**
   * A saved clock is less precise, so it replaces only wall clocks that are wrong. It may also have
   * missed a conversion, so it prevails over the other members' wall clocks only if a majority has
   * saved it.
   */
  private long guess(long clusterMs) {
    List<Long> saved = Lists.map(members, this::savedClockOf);
    for (long ms : saved) {
      int votes = Lists.filter(saved, other -> Math.abs(other - ms) < JUMP_MS).size();
      if (2 * votes > members.size() && Math.abs(ms - clusterMs) >= JUMP_MS) {
        return savedMs != null && Math.abs(savedMs - ms) < JUMP_MS ? savedMs : ms;
      }
    }
    return inheritedMs != null
            && !host.knowsOtherClocks()
            && Math.abs(inheritedMs - clusterMs) >= JUMP_MS
        ? inheritedMs
        : clusterMs;
  }

  /** Returns the clock that a starting member has saved, as an {@link #aheadMs}. */
  private @Nullable Long savedClockOf(MemberInfo info) {
    MemberStatusMessage status = info.statusMessage();
    ClockOffset wall = info.member().clock();
    long published = status == null ? UNKNOWN : status.stickClockAheadMs();
    return wall == null || published == UNKNOWN || published >= LEAST_KNOWN
        ? null
        : host.steppedMillis() + wall.ahead().toMillis() + (published - SAVED);
  }

  /** Returns the inherited clock's lead over the monotonic clock, or null if there is none. */
  synchronized @Nullable Long findInheritedClock(List<MemberInfo> current) {
    for (int i = 0; !known && inheritedMs == null && i < current.size(); i++) {
      Long ms = savedClockOf(current.get(i));
      ClockOffset wall = current.get(i).member().clock();
      if (ms != null
          && wall != null
          && Math.abs(ms - host.steppedMillis() - wall.ahead().toMillis()) < JUMP_MS) {
        inheritedMs = ms;
      }
    }
    return inheritedMs == null ? null : inheritedMs + host.unsteppedMillis() - host.steadyMillis();
  }

  /** Returns true once after each change of the clock that the next daemon must know. */
  public synchronized boolean takeUnsavedChange() {
    if (!known || (savedMs != null && Math.abs(aheadMs - savedMs) < JUMP_MS / 4)) {
      return false;
    }
    savedMs = aheadMs;
    return true;
  }

  /** Returns whether the clock was adjusted. Call before each use of the replicated state. */
  public synchronized boolean update(List<MemberInfo> current, String self) {
    members = current;
    long before = aheadMs;
    long clusterMs = host.steppedMillis() - host.offsetFromClusterTimeMillis();
    aheadMs = known ? aheadMs : guess(clusterMs);
    boolean starting = !known;
    settledEpoch = starting ? 0 : settledEpoch;
    boolean disputed = false;
    for (MemberInfo each : members) {
      MemberStatusMessage status = each.statusMessage();
      ClockOffset wall = each.member().clock();
      long behindMs = status == null ? UNKNOWN : status.stickClockAheadMs();
      if (status == null || wall == null || behindMs < LEAST_KNOWN || !each.member().reachable()) {
        continue;
      }
      String name = each.member().name();
      boolean usesWallClock = Math.abs(behindMs) < JUMP_MS;
      // A leader that loses the VIP still finishes its conversion.
      boolean leads =
          each.member().role() == Role.LEADER
              && (status.state() == NodeState.INGESTING
                  || (convertedEpoch != 0 && status.state() == NodeState.VERIFIED));
      leaderWallBehindMs = leads ? Math.max(0, behindMs) : leaderWallBehindMs;
      if (!name.equals(self) && (leads || starting)) {
        long measuredMs = host.steppedMillis() + wall.ahead().toMillis() + behindMs;
        long changeMs = Math.abs(measuredMs - aheadMs);
        disputed = changeMs > Math.max(SLACK_MS, wall.error().toMillis());
        boolean converted = Math.abs(measuredMs - clusterMs) < JUMP_MS;
        boolean confirmed = host.steadyMillis() - agreedAtMs >= CONFIRMATION_MS;
        // A starting member prefers the copy that is closest to cluster time, in case of a step.
        boolean closer = !known || Math.abs(measuredMs - clusterMs) < Math.abs(aheadMs - clusterMs);
        boolean accepted = starting ? closer : confirmed || (converted && !name.equals(leader));
        aheadMs = disputed && accepted ? measuredMs : aheadMs;
        known = true;
      }
      // A leader with another clock than its wall clock may convert the entries at any time.
      leader = !leads || starting ? leader : usesWallClock ? name : "";
    }
    agreedAtMs = disputed && !starting ? agreedAtMs : host.steadyMillis();
    return aheadMs != before;
  }

  /**
   * Predicts the leader's {@link #beginTerm}. Call after an update, with the epoch from before it.
   */
  public synchronized void onEpochObserved(long epoch, String self) {
    long ms = aheadMs - host.steppedMillis();
    int differing = 0;
    MemberInfo leading = null;
    for (MemberInfo each : members) {
      ClockOffset wall = each.member().clock();
      differing += wall != null && Math.abs(wall.ahead().toMillis() - ms) >= JUMP_MS ? 1 : 0;
      leading = each.member().role() == Role.LEADER ? each : leading;
    }
    mayBeOutvoted = differing > 1;
    convertedEpoch = mayBeOutvoted ? convertedEpoch : 0;
    if (epoch != observedEpoch) {
      observedEpoch = epoch;
      List.of(endAwaited, startAwaited, ownStartAwaited).forEach(GracePeriod::reset);
    }
    ClockOffset leaderWall = leading == null ? null : leading.member().clock();
    boolean awaited =
        mayBeOutvoted
            && epoch != settledEpoch
            && (leaderWall == null || prevails(leaderWall.ahead().toMillis(), ms));
    // With one differing clock, the batches may be those of a leader that will never convert.
    boolean unstarted = awaited && (convertedEpoch != epoch || differing < 2);
    MemberStatusMessage own =
        leading != null && leading.member().name().equals(self) ? leading.statusMessage() : null;
    long nowNanos = host.steadyMillis() * 1_000_000;
    boolean waitedTooLong = ownStartAwaited.update(unstarted && own != null, nowNanos);
    if (waitedTooLong && own != null && own.state() == NodeState.VERIFIED) {
      // The VIP can arrive much later, and the promotion must then be repeated once more.
      converting = false;
    }
    waitedTooLong |= startAwaited.update(unstarted, nowNanos);
    waitedTooLong |= endAwaited.update(awaited, nowNanos);
    if (!awaited || waitedTooLong) {
      settledEpoch = epoch;
    }
  }

  /** Returns whether a new leader with this wall clock converts the entries by a step. */
  private boolean prevails(long leaderWallMs, long entriesMs) {
    return countNear(leaderWallMs) > Math.max(countNear(entriesMs), 1);
  }

  /** Detects the first batch of a conversion. Call on the applying thread for each log entry. */
  public void onEntryApplied(@Nullable Entry entry, TableView state) {
    if (awaitsConversion(KIND, state)
        && entry instanceof Entry.Batch batch
        && Lists.any(batch.mutations(), StickTableClock::putsStickEntry)) {
      long epoch = state.epoch();
      synchronized (this) {
        // A starting member replays ordinary batches.
        convertedEpoch = known ? epoch : 0;
      }
    }
  }

  private static boolean putsStickEntry(Mutation mutation) {
    return mutation instanceof Mutation.Put put && put.session().key().kind() == KIND;
  }

  /**
   * Returns whether an earlier leader may have set some entries back, but not this clock. Those
   * entries look older than they are, or expired, until a conversion has finished.
   */
  synchronized boolean hasInterruptedSetBack() {
    return convertedEpoch != 0 && aheadOfWallMs() >= JUMP_MS;
  }

  /**
   * Returns whether the leader may have converted records to a clock that this member has not
   * copied yet. Their times cannot be compared with local changes until then.
   */
  public boolean awaitsConversion(Kind kind, TableView state) {
    return mayBeOutvoted && kind == KIND && state.epoch() != settledEpoch;
  }

  /**
   * Returns how far a new leader must set this clock and all entries back. It changes to its wall
   * clock if that is close, or if more members agree with it.
   */
  synchronized long beginTerm(long epoch) {
    known = true;
    wallClocksDiffer.reset();
    long ms = aheadOfWallMs();
    // One wall clock does not outvote the entries' clock, unless the cluster has no other member.
    int votesToKeep = Math.max(countNear(ms), members.size() == 1 ? 0 : 1);
    // Once the members have stopped waiting in this epoch, a step needs a repeated promotion. That
    // one converts even after a slow restore, because it would otherwise repeat for ever.
    boolean followersWait = epoch != settledEpoch || converting || members.size() == 1;
    boolean change = Math.abs(ms) < JUMP_MS || (followersWait && countNear(0) > votesToKeep);
    converting = false;
    holdProposalsIf(change && Math.abs(ms) >= JUMP_MS);
    return change && Math.abs(ms) > SLACK_MS ? ms : 0;
  }

  /**
   * Returns whether most wall clocks have been stepped, as by NTP after a boot. The leader must
   * then convert the entries, because backups and restarted clusters go by the wall clocks.
   */
  synchronized boolean differsFromMostWallClocks() {
    long ms = aheadOfWallMs();
    boolean differs = known && Math.abs(ms) >= JUMP_MS && 2 * countNear(0) > members.size();
    boolean lasting = wallClocksDiffer.update(differs, host.steadyMillis() * 1_000_000);
    holdProposalsIf(lasting);
    return lasting;
  }

  synchronized void setBack(long ms) {
    aheadMs -= ms;
    convertedEpoch = 0;
    // The followers copy the clock only now.
    holdProposalsIf(converting);
    converting = false;
  }

  /** Keeps holding proposals back, because converting a large table takes many seconds. */
  synchronized void onStillConverting() {
    holdProposalsIf(converting);
  }

  private void holdProposalsIf(boolean steps) {
    if (steps) {
      converting = true;
      holdUntilMs = host.steadyMillis() + 2 * CONFIRMATION_MS;
    }
  }

  /**
   * Returns whether a member's proposals may have the times from before a conversion. They would
   * expire too early or too late, so the leader has them sent again.
   */
  public synchronized boolean mayUseFormerClock(String member, boolean isSelf) {
    return host.steadyMillis() < holdUntilMs
        && (converting || (!isSelf && !Lists.any(members, each -> hasCopiedClock(each, member))));
  }

  private boolean hasCopiedClock(MemberInfo info, String member) {
    MemberStatusMessage status = info.statusMessage();
    ClockOffset wall = info.member().clock();
    if (!info.member().name().equals(member) || status == null || wall == null) {
      return false;
    }
    long published = status.stickClockAheadMs();
    return published >= LEAST_KNOWN
        && Math.abs(wall.ahead().toMillis() + published - aheadOfWallMs()) < JUMP_MS;
  }

  /** Converts the next log entry's wall-clock time. The bounds cover a step not yet published. */
  public synchronized long convertLogTime(long atMs) {
    long nowMs = Math.max(host.unsteppedMillis() + aheadMs, known ? 0 : atMs);
    lastLogTimeMs = Math.min(nowMs, Math.max(lastLogTimeMs, atMs + leaderWallBehindMs));
    return lastLogTimeMs;
  }

  private int countNear(long ms) {
    List<ClockOffset> walls = Lists.map(members, each -> each.member().clock());
    return Lists.filter(walls, wall -> Math.abs(wall.ahead().toMillis() - ms) < JUMP_MS).size();
  }
}
