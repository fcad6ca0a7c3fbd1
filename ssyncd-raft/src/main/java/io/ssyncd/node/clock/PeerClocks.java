package io.ssyncd.node.clock;

import io.ssyncd.log.ClockOffset;
import io.ssyncd.log.LogMember;
import io.ssyncd.node.HostClock;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Passes the other members' clock offsets to the {@link HostClock}, which derives cluster time (the
 * median of all members' clocks) from them. The last estimate for an unreachable member is kept, so
 * that a member's failure does not change cluster time. Confined to the node thread.
 */
final class PeerClocks {
  /**
   * The largest acceptable error of a clock offset estimate. A less precise estimate is ignored,
   * because it could shift Pound's session timestamps, which have a resolution of one second.
   */
  private static final Duration MAX_ERROR = Duration.ofMillis(500);

  private final HostClock clock;

  /**
   * Each other member's wall-clock time minus this host's monotonic time. The monotonic clock is
   * the reference, so that a step of this host's wall clock does not affect the values.
   */
  private final Map<String, Long> aheadOfMonotonicMs = new HashMap<>();

  private long previousOwnMs;

  PeerClocks(HostClock clock) {
    this.clock = clock;
    this.previousOwnMs = clock.millis() - clock.steadyMillis();
  }

  /**
   * Updates the cluster time, which is the median of all members' clocks. Call several times a
   * second.
   *
   * @param members the members with their clock offsets. Fetch a new list for every call, because a
   *     jump of this host's clock invalidates the offsets, and only the first call after a jump
   *     detects it.
   */
  void updateClusterTime(List<LogMember> members, String self) {
    OptionalLong own = clock.aheadOfSteadyMillis();
    if (own.isEmpty()) {
      return;
    }
    long ownStepMs = own.getAsLong() - previousOwnMs;
    previousOwnMs = own.getAsLong();
    if (Math.abs(ownStepMs) > MAX_ERROR.toMillis()) {
      // This host's wall clock was stepped. Skip this update, because the offsets may have been
      // measured before the step.
      return;
    }
    aheadOfMonotonicMs.keySet().retainAll(members.stream().map(LogMember::name).toList());
    for (LogMember member : members) {
      ClockOffset offset = member.clock();
      if (!member.name().equals(self)
          && offset != null
          && offset.error().compareTo(MAX_ERROR) <= 0) {
        aheadOfMonotonicMs.put(member.name(), offset.ahead().toMillis() + own.getAsLong());
      }
    }
    clock.setPeerClockOffsets(aheadOfMonotonicMs.values());
  }
}
