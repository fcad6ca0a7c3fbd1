package io.ssyncd.cli.response;

import io.ssyncd.node.handover.HandoverReport;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * The response to {@code drill}.
 *
 * @param text the sentences that say how the drill ended
 * @param notCovered the parts of the path to clients that the probes do not cover
 */
public record DrillResponse(
    int version,
    boolean activeActive,
    String result,
    String text,
    Optional<String> serving,
    List<StandbyResult> standbys,
    List<String> notCovered) {

  /**
   * The result of the handover to one standby and back.
   *
   * @param result {@code passed}, {@code failed} or {@code skipped}
   * @param lagMs the time from the handover until all active-active balancers had caught up
   */
  public record StandbyResult(
      String name,
      String result,
      Optional<String> why,
      long probes,
      Optional<Long> interruptionMs,
      Optional<Boolean> sessionsComplete,
      Optional<Long> lagMs) {

    public static StandbyResult of(HandoverReport.Standby standby) {
      return new StandbyResult(
          standby.member(),
          standby.outcome().name().toLowerCase(Locale.ROOT),
          Optional.of(standby.cause()).filter(cause -> !cause.isEmpty()),
          standby.probes(),
          Optional.ofNullable(standby.interruption()).map(Duration::toMillis),
          Optional.ofNullable(standby.sessionsComplete()),
          Optional.empty());
    }

    /** Returns the result of a turn that failed or was skipped, and has no measurements. */
    public static StandbyResult unfinished(String name, String result, String why) {
      return new StandbyResult(
          name, result, Optional.of(why), 0, Optional.empty(), Optional.empty(), Optional.empty());
    }
  }
}
