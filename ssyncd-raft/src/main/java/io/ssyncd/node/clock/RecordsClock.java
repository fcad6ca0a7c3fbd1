package io.ssyncd.node.clock;

import io.ssyncd.log.ClockOffset;
import io.ssyncd.log.Role;
import io.ssyncd.node.HostClock;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.members.Notice;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates how far the clock that timestamped the kernel records is ahead of this host's clock, so
 * that a record has the same age on every host. That clock belongs to the last leader seen
 * ingesting, because each new leader converts the timestamps to its own clock; see {@link
 * TimestampRebase}. The estimate is stored against the local monotonic clock and survives the
 * leader's death.
 *
 * <p>No correction applies if the offset is within the estimate's error or {@link #LEAST}, or after
 * the leader's clock has jumped.
 *
 * <p>Only the node thread may call {@link #look} and {@link #own}; {@link #aheadMs} is thread-safe.
 */
public final class RecordsClock {
  /**
   * Smaller offsets are ignored: they are within the precision of kernel jiffies and do not justify
   * rewriting all entries.
   */
  static final Duration LEAST = Duration.ofMillis(5);

  /**
   * How long a precise estimate is preferred over newer, less precise ones. Clocks drift by about 3
   * ms in this time, which is less than {@link #LEAST}.
   */
  static final Duration KEPT = Duration.ofMinutes(1);

  /**
   * The error that rounding both clocks to milliseconds can add to the difference between two
   * estimates.
   */
  private static final long ROUNDED_MS = 2;

  private static final long WORTH_SAYING_MS = 100;
  private static final Logger log = LoggerFactory.getLogger(RecordsClock.class);

  private final HostClock clock;
  private final PeerClocks peers;
  private final Runnable changed;
  private volatile long aheadMs;

  /** The leader whose clock timestamped the records; null if unknown or if it is this member. */
  private @Nullable String collector;

  /** How far the leader's wall clock is ahead of this host's monotonic clock. */
  private long aheadOfSteadyMs;

  private Duration error = Duration.ZERO;

  /** The time of the last offset measurement, on this host's monotonic clock. */
  private long measuredMs;

  private boolean known;
  private long saidMs;
  private boolean wasSet;

  /**
   * @param changed called on the node thread when {@link #aheadMs} changes
   */
  public RecordsClock(HostClock clock, Runnable changed) {
    this.clock = clock;
    this.peers = new PeerClocks(clock);
    this.changed = changed;
  }

  /**
   * Returns how far the clock that timestamped the kernel records is ahead of this host's clock, in
   * milliseconds.
   */
  public long aheadMs() {
    return aheadMs;
  }

  /**
   * Resets the offset to zero. Called once this leader has converted all record timestamps to its
   * own clock.
   */
  void own() {
    forget(null);
    use(0);
  }

  /**
   * Determines which leader is ingesting and updates the clock offset estimates. Call several times
   * a second.
   */
  public void look(List<Members.Known> members, String self) {
    peers.update(members.stream().map(Members.Known::member).toList(), self);
    OptionalLong ours = clock.aheadOfSteadyMillis();
    if (ours.isPresent()) {
      look(members, self, ours.getAsLong());
    }
  }

  /**
   * @param oursMs how far the local wall clock is ahead of the monotonic clock; read only once,
   *     because a thread pause between two readings would look like a clock offset
   */
  private void look(List<Members.Known> members, String self, long oursMs) {
    for (Members.Known each : members) {
      Notice notice = each.notice();
      if (each.member().role() == Role.LEADER
          && !each.member().name().equals(self)
          && notice != null
          && notice.state() == NodeState.INGESTING) {
        if (!each.member().name().equals(collector)) {
          forget(each.member().name());
        }
        if (each.member().clock() != null) {
          measured(each.member().clock(), oursMs);
        }
      }
    }
    if (collector == null || !known || wasSet) {
      use(0);
      return;
    }
    long ahead = aheadOfSteadyMs - oursMs;
    long slack = Math.max(LEAST.toMillis(), error.toMillis());
    long wanted = Math.abs(ahead) <= slack ? 0 : ahead;
    // Ignore small changes of the estimate, because each change rewrites every kernel entry.
    if (Math.abs(wanted - aheadMs) > slack) {
      use(wanted);
    }
  }

  private void forget(@Nullable String next) {
    collector = next;
    known = false;
    wasSet = false;
  }

  private void measured(ClockOffset offset, long oursMs) {
    long now = offset.ahead().toMillis() + oursMs;
    if (known && isWorse(offset, now)) {
      return;
    }
    if (known && Math.abs(now - aheadOfSteadyMs) >= HostClock.LEAST_JUMP.toMillis() && !wasSet) {
      wasSet = true;
      log.warn(
          "The clock of leader {} jumped by {} ms. This host stops correcting xt_recent and"
              + " nftables timestamps for the clock offset until another member becomes leader.",
          collector,
          now - aheadOfSteadyMs);
    }
    aheadOfSteadyMs = now;
    error = offset.error();
    measuredMs = clock.steadyMillis();
    known = true;
  }

  /**
   * Returns whether a new measurement is less precise than the current estimate and consistent with
   * it. Ignoring such measurements avoids rewriting kernel entries whenever a busy member's
   * round-trip time varies.
   */
  private boolean isWorse(ClockOffset offset, long now) {
    long mostApart = error.plus(offset.error()).toMillis() + ROUNDED_MS;
    return offset.error().compareTo(error) > 0
        && clock.steadyMillis() - measuredMs < KEPT.toMillis()
        && Math.abs(now - aheadOfSteadyMs) <= mostApart;
  }

  private void use(long ahead) {
    if (ahead == aheadMs) {
      return;
    }
    aheadMs = ahead;
    // Log only large changes, because the estimate constantly varies by a few milliseconds.
    if (ahead != 0 && Math.abs(ahead - saidMs) >= WORTH_SAYING_MS) {
      saidMs = ahead;
      log.info(
          "The xt_recent and nftables records carry timestamps from {}, whose clock is {} ms ahead"
              + " of this host's (+/- {} ms). This host corrects the timestamps by that offset.",
          collector,
          ahead,
          error.toNanos() / 1e6);
    }
    changed.run();
  }
}
