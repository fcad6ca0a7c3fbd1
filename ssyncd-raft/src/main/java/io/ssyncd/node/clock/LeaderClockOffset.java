package io.ssyncd.node.clock;

import io.ssyncd.log.Role;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates how far the leader's clock is ahead of this host's clock. The offset is used to correct
 * the timestamps of xt_recent and nftables records, so that a record has the same age on every
 * host.
 *
 * <p>Each new leader converts all timestamps to its own clock before it replicates changes; see
 * {@link ClockChangeTimestampConverter}. This class therefore tracks the last leader that was seen
 * replicating changes. The estimate is relative to the local monotonic clock, and stays valid after
 * that leader dies.
 *
 * <p>Timestamps are not corrected if the offset is smaller than the estimate's error or {@link
 * #MIN_CORRECTION}, or after the leader's clock has jumped.
 *
 * <p>{@link #aheadMs(Kind)} and {@link #awaitsFirstReading} are thread-safe. Only the node thread
 * may call the other methods.
 */
public final class LeaderClockOffset {
  /**
   * The smallest clock offset for which timestamps are corrected. Smaller offsets are within the
   * precision of kernel jiffies and do not justify rewriting all kernel table entries.
   */
  static final Duration MIN_CORRECTION = Duration.ofMillis(5);

  /**
   * How long a clock offset estimate is preferred over newer but less precise measurements. Clocks
   * drift apart by only about 3 ms in this time, which is too little to need a correction.
   */
  static final Duration ESTIMATE_RETENTION = Duration.ofMinutes(1);

  /**
   * Two estimates of the same clock offset can differ by this much, because clocks are read in
   * whole milliseconds.
   */
  private static final long ROUNDING_ERROR_MS = 2;

  private static final long LOG_THRESHOLD_MS = 100;
  private static final Logger log = LoggerFactory.getLogger(LeaderClockOffset.class);

  /**
   * The largest acceptable error of an offset that counts for cluster time. A less precise estimate
   * is ignored, because it could shift Pound's session timestamps, which have a resolution of one
   * second.
   */
  private static final Duration MAX_ERROR = Duration.ofMillis(500);

  /** Keeps missing status messages from stopping the replication. It counts from the catch-up. */
  private static final Duration FIRST_READING_TIMEOUT = Duration.ofSeconds(3);

  public final StickTableClock stickTables;
  private final HostClock clock;
  private final Runnable onChange;

  /**
   * Each other member's wall-clock time minus this host's monotonic time. The monotonic clock is
   * the reference, so that a step of this host's wall clock does not affect the values.
   */
  private final Map<String, Long> peersAheadOfMonotonicMs = new HashMap<>();

  /** The offset of the kinds that use the leader's wall clock. */
  volatile long aheadMs;

  /** The leader whose clock timestamped the records; null if unknown or if it is this member. */
  private @Nullable String ingestingLeader;

  /** How far the leader's wall clock is ahead of this host's monotonic clock. */
  private long aheadOfMonotonicMs;

  private Duration error = Duration.ZERO;

  /** The time of the last offset measurement, on this host's monotonic clock. */
  private long measuredMs;

  private boolean hasEstimate;
  private long lastLoggedOffsetMs;
  private boolean leaderClockJumped;

  private long previousOwnMs;

  private volatile boolean awaitsFirstReading = true;
  private final GracePeriod firstReadingAwaited = new GracePeriod(FIRST_READING_TIMEOUT);

  /**
   * @param onChange called on the node thread when the estimated offset between the leader's clock
   *     and this host's clock changes
   */
  public LeaderClockOffset(HostClock clock, Runnable onChange) {
    this.clock = clock;
    this.previousOwnMs = clock.millis() - clock.steadyMillis();
    this.onChange = onChange;
    this.stickTables = new StickTableClock(clock);
  }

  /** Returns how far a kind's replicated timestamps are ahead of those of its local endpoint. */
  public long aheadMs(Kind kind) {
    return kind.ignoresClockSteps() ? stickTables.aheadMs() : aheadMs;
  }

  /**
   * Returns whether this daemon still waits for its first reading of the leader's clock. The log
   * can arrive before that reading. If this host's clock is wrong, the replicated records then look
   * expired or too new.
   */
  public boolean awaitsFirstReading() {
    return awaitsFirstReading;
  }

  /**
   * Ends the wait for good once this member has the reading or leads. After the catch-up, the wait
   * also ends when the leader is lost or {@link #FIRST_READING_TIMEOUT} has passed.
   *
   * @param members the list with which this object and {@link #stickTables} have just been updated
   * @param caughtUp whether this member has applied the committed log once
   */
  public void checkForFirstReading(List<MemberInfo> members, boolean caughtUp) {
    if (!awaitsFirstReading) {
      return;
    }
    List<MemberInfo> leaders = Lists.filter(members, each -> each.member().role() == Role.LEADER);
    boolean timedOut = firstReadingAwaited.update(caughtUp, clock.steadyMillis() * 1_000_000);
    awaitsFirstReading =
        !(Lists.any(leaders, LeaderClockOffset::hasReading)
            || (caughtUp && leaders.isEmpty())
            || timedOut);
  }

  private static boolean hasReading(MemberInfo info) {
    return info.member().reachable()
        && info.member().clock() != null
        && info.statusMessage() != null;
  }

  /**
   * Resets the offset to zero. Called once this leader has converted all record timestamps to its
   * own clock.
   */
  void switchToLocalClock() {
    resetEstimateForLeader(null);
    setOffset(0);
  }

  /**
   * Updates the estimated offsets between this host's clock and the clocks of the leader and the
   * other members. Call several times a second.
   */
  public void updateClockOffsetEstimates(List<MemberInfo> members, String self) {
    // The whole update uses one measurement, because a pause between two would look like an offset.
    OptionalLong own = clock.aheadOfSteadyMillis();
    if (own.isEmpty()) {
      return;
    }
    long wallMinusMonotonicMs = own.getAsLong();
    updateClusterTime(members, self, wallMinusMonotonicMs);
    for (MemberInfo each : members) {
      MemberStatusMessage statusMessage = each.statusMessage();
      if (each.member().role() == Role.LEADER
          && !each.member().name().equals(self)
          && statusMessage != null
          && statusMessage.state() == NodeState.INGESTING) {
        if (!each.member().name().equals(ingestingLeader)) {
          resetEstimateForLeader(each.member().name());
        }
        if (each.member().clock() != null) {
          addMeasurement(each.member().clock(), wallMinusMonotonicMs);
        }
      }
    }
    if (ingestingLeader == null || !hasEstimate || leaderClockJumped) {
      setOffset(0);
      return;
    }
    long ahead = aheadOfMonotonicMs - wallMinusMonotonicMs;
    long slack = Math.max(MIN_CORRECTION.toMillis(), error.toMillis());
    long wanted = Math.abs(ahead) <= slack ? 0 : ahead;
    // Ignore small changes of the clock offset, because every new offset makes the next write
    // update the timestamp of every kernel entry.
    if (Math.abs(wanted - aheadMs) > slack) {
      setOffset(wanted);
    }
  }

  private void resetEstimateForLeader(@Nullable String newLeader) {
    ingestingLeader = newLeader;
    hasEstimate = false;
    leaderClockJumped = false;
  }

  private void addMeasurement(ClockOffset offset, long localWallOffsetMs) {
    long now = offset.ahead().toMillis() + localWallOffsetMs;
    if (hasEstimate && isLessPreciseThanCurrentEstimate(offset, now)) {
      return;
    }
    if (hasEstimate
        && Math.abs(now - aheadOfMonotonicMs) >= HostClock.LEAST_JUMP.toMillis()
        && !leaderClockJumped) {
      leaderClockJumped = true;
      log.warn(
          "The clock of leader {} jumped by {} ms. If this host replicates xt_recent or nftables"
              + " records, it ignores the clock offset for them until another member becomes"
              + " leader.",
          ingestingLeader,
          now - aheadOfMonotonicMs);
    }
    aheadOfMonotonicMs = now;
    error = offset.error();
    measuredMs = clock.steadyMillis();
    hasEstimate = true;
  }

  /**
   * Returns whether a new clock offset measurement should be ignored. It is ignored if the current
   * estimate is recent, agrees with the measurement, and has a smaller error.
   *
   * <p>Without this filter, the offset would change whenever a busy member's round-trip time
   * changes. Each new offset rewrites the timestamps of the kernel entries.
   */
  private boolean isLessPreciseThanCurrentEstimate(ClockOffset offset, long measuredOffsetMs) {
    long maxDifferenceMs = error.plus(offset.error()).toMillis() + ROUNDING_ERROR_MS;
    return offset.error().compareTo(error) > 0
        && clock.steadyMillis() - measuredMs < ESTIMATE_RETENTION.toMillis()
        && Math.abs(measuredOffsetMs - aheadOfMonotonicMs) <= maxDifferenceMs;
  }

  private void setOffset(long leaderAheadMs) {
    if (leaderAheadMs == aheadMs) {
      return;
    }
    aheadMs = leaderAheadMs;
    // Log only large changes, because the estimate constantly varies by a few milliseconds.
    if (leaderAheadMs != 0 && Math.abs(leaderAheadMs - lastLoggedOffsetMs) >= LOG_THRESHOLD_MS) {
      lastLoggedOffsetMs = leaderAheadMs;
      log.info(
          "The xt_recent and nftables records carry timestamps from {}, whose clock is {} ms ahead"
              + " of this host's (+/- {} ms). This host corrects the timestamps by that offset.",
          ingestingLeader,
          leaderAheadMs,
          error.toNanos() / 1e6);
    }
    onChange.run();
  }

  /**
   * Passes the other members' clock offsets to the {@link HostClock}, which derives cluster time
   * (the median of all members' clocks) from them. The last estimate for an unreachable member is
   * kept, so that a member's failure does not change cluster time.
   *
   * @param infos the members with their clock offsets. Fetch a new list for every call, because a
   *     jump of this host's clock invalidates the offsets, and only the first call after a jump
   *     detects it.
   */
  private void updateClusterTime(List<MemberInfo> infos, String self, long ownMs) {
    long ownStepMs = ownMs - previousOwnMs;
    previousOwnMs = ownMs;
    if (Math.abs(ownStepMs) > MAX_ERROR.toMillis()) {
      // This host's wall clock was stepped. Skip this update, because the offsets may have been
      // measured before the step.
      return;
    }
    List<LogMember> members = Lists.map(infos, MemberInfo::member);
    peersAheadOfMonotonicMs.keySet().retainAll(Lists.map(members, LogMember::name));
    for (LogMember member : members) {
      ClockOffset offset = member.clock();
      if (!member.name().equals(self)
          && offset != null
          && offset.error().compareTo(MAX_ERROR) <= 0) {
        peersAheadOfMonotonicMs.put(member.name(), offset.ahead().toMillis() + ownMs);
      }
    }
    List<Long> clocks = new ArrayList<>(peersAheadOfMonotonicMs.values());
    Long inherited = stickTables.findInheritedClock(infos);
    if (inherited != null && clocks.size() % 2 == 1) {
      // Otherwise this host's own clock would win a tie, even if it was wrong from the start.
      clocks.add(inherited);
    }
    clock.setPeerClockOffsets(clocks);
  }
}
