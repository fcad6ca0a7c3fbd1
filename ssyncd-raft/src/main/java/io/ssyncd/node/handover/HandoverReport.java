package io.ssyncd.node.handover;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a verified handover or a drill.
 *
 * @param text the current step, or the sentences that tell an operator how the run ended
 * @param serving the member that was seen to lead and hold the VIP at the end, or null
 * @param standbys the results so far, in the order of the handovers
 */
public record HandoverReport(
    Outcome outcome, String text, @Nullable String serving, List<Standby> standbys) {

  public HandoverReport {
    standbys = List.copyOf(standbys);
  }

  /** Creates a report without results. */
  public static HandoverReport of(Outcome outcome, String text) {
    return new HandoverReport(outcome, text, null, List.of());
  }

  /** Members exchange the names of these constants. */
  public enum Outcome {
    RUNNING,
    PASSED,
    /** The successor holds the VIP, but none of the configured probes counted. */
    UNCHECKED,
    FAILED,
    /** Nothing was moved, because of a temporary condition. */
    REFUSED,
    /** Nothing was moved, because the setup or the members' roles allow no verification. */
    UNVERIFIABLE,
    /** The standby was not tried, or the request had no effect. */
    SKIPPED
  }

  /**
   * The result of the handover to one standby.
   *
   * @param cause why it failed or was skipped; empty if it passed
   * @param probes how many probes passed before the handover, and therefore counted
   * @param interruption the longest time for which they failed, including the return; null if none
   *     counted
   * @param sessionsComplete whether the standby had restored all records; null if unknown
   */
  public record Standby(
      String member,
      Outcome outcome,
      String cause,
      int probes,
      @Nullable Duration interruption,
      @Nullable Boolean sessionsComplete) {

    /** Creates the result of a standby that never became the leader. */
    public static Standby untried(String member, Outcome outcome, String cause) {
      return new Standby(member, outcome, cause, 0, null, null);
    }
  }
}
