package io.ssyncd.node.vip;

import io.ssyncd.log.concurrent.GracePeriod;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Detects problems, such as a stopped keepalived, that prevent this host from getting the VIP
 * regardless of its VRRP priority.
 *
 * <p>A problem is reported only after it has persisted for a while, so that a keepalived reload or
 * a busy keepalived does not cause a leadership transfer. Use this class only on the node's event
 * loop thread.
 */
final class VipIneligibilityDetector {
  static final String NOT_RUNNING = "keepalived is not running";
  static final String FAULT =
      "keepalived is in FAULT because an interface, process or script that it tracks has failed";
  static final String LOWEST_PRIORITY =
      "keepalived has dropped to priority 1 because a check that it tracks has failed";

  /**
   * How long a stopped keepalived or a down interface must persist before it is reported. The delay
   * is longer than a reload of keepalived or a restart of its VRRP child process.
   */
  static final Duration HOST_PROBLEM_DELAY = Duration.ofSeconds(1);

  /**
   * How long keepalived must stay in FAULT or at VRRP priority 1 before this host counts as unable
   * to take the VIP. The delay gives keepalived time to read its track file and to rerun a check
   * script that has a one-second interval.
   */
  static final Duration VRRP_STATE_DELAY = Duration.ofSeconds(2);

  /**
   * How long VRRP priority 1, the minimum, still counts as a failed keepalived check after ssyncd
   * has itself lowered the priority.
   *
   * <p>ssyncd reacts to a failed check by subtracting 50 through the track file. If the configured
   * priority is 51 or less, that subtraction alone keeps the priority at 1. Without this timeout,
   * ssyncd would never notice that the check has recovered. It does not apply if keepalived's dump
   * shows a higher priority.
   */
  static final Duration LOW_PRIORITY_RETENTION = Duration.ofMinutes(1);

  private final VrrpStateTracker states;
  private final boolean usesPriority;
  private final GracePeriod host = new GracePeriod(HOST_PROBLEM_DELAY);
  private final GracePeriod fault = new GracePeriod(VRRP_STATE_DELAY);
  private final GracePeriod lowest = new GracePeriod(VRRP_STATE_DELAY);
  private @Nullable Long lowestSeenNanos;
  private volatile boolean faulted;

  /**
   * @param usesPriority whether to report VRRP priority 1 as a problem. That priority is the
   *     minimum, and indicates a failed keepalived check. Pass true if the VIP is configured to
   *     follow the Raft leader.
   */
  VipIneligibilityDetector(VrrpStateTracker states, boolean usesPriority) {
    this.states = states;
    this.usesPriority = usesPriority;
  }

  /**
   * Returns why this host cannot get the VIP, or null if no problem is known.
   *
   * @param trackValue the number that ssyncd wrote to keepalived's track file
   * @param configuredPriority the priority in keepalived.conf, or 0 if it is unknown
   * @param healthProbeProblem the problem that {@link KeepalivedHealthProbe} found, such as a hung
   *     keepalived, or null
   */
  @Nullable String findVipIneligibilityReason(
      int trackValue, int configuredPriority, @Nullable String healthProbeProblem, long nowNanos) {
    String stopped = states.areAllInstancesInStates(VrrpState.STOP) ? NOT_RUNNING : null;
    String known = healthProbeProblem != null ? healthProbeProblem : stopped;
    boolean blocked = host.update(known != null, nowNanos);
    boolean unexplained = known == null && trackValue > TrackFile.FORCE_FAULT;
    faulted =
        fault.update(
            unexplained && states.areAllInstancesInStates(VrrpState.FAULT, VrrpState.STOP),
            nowNanos);
    if (!usesPriority || !states.allInstancesHaveLowestVrrpPriority()) {
      lowestSeenNanos = null;
    } else if (trackValue != TrackFile.CANNOT_SERVE_ALL || configuredPriority + trackValue > 1) {
      lowestSeenNanos = nowNanos;
    }
    boolean isLowest =
        lowestSeenNanos != null && nowNanos - lowestSeenNanos < LOW_PRIORITY_RETENTION.toNanos();
    boolean outranked = lowest.update(isLowest, nowNanos);
    if (blocked) {
      return known;
    }
    return faulted ? FAULT : outranked ? LOWEST_PRIORITY : null;
  }

  /**
   * Returns whether keepalived is in the VRRP state FAULT for a reason other than ssyncd's track
   * file. While this is true, ssyncd must not force FAULT through the track file. The forced FAULT
   * would outlast the original fault, so ssyncd would never notice the recovery.
   */
  boolean hasVrrpFaultUnrelatedToTrackFile() {
    return faulted;
  }
}
