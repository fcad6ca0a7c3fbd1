package io.ssyncd.testkit.mishap;

import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;

/** Collects and prints the notes and failures of one round of the fault injection test. */
final class FaultInjectionRoundReport {
  private final String title;
  private final long startNanos = System.nanoTime();
  private final LocalTime startTime = currentTimeOfDay();
  private final List<String> notes = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();
  private final List<String> evidence = new ArrayList<>();
  private boolean needsRebuild;

  FaultInjectionRoundReport(String title) {
    this.title = title;
  }

  private static LocalTime currentTimeOfDay() {
    return LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.MILLIS);
  }

  long startedAtNanos() {
    return startNanos;
  }

  /** Adds a note to the line that is printed for this round. */
  void addNote(String text) {
    notes.add(text);
  }

  /** Keeps the members' statuses, which are printed only if the round fails. */
  void recordStatuses(String phaseDescription, List<StatusCommandResult> statuses) {
    evidence.add(
        "Status "
            + phaseDescription
            + ":\n"
            + MishapTestbed.formatStatuses(statuses).indent(2).stripTrailing());
  }

  void recordFailure(String message) {
    failures.add(message);
    evidence.add("At " + currentTimeOfDay() + ": " + message);
  }

  void failAndRequestNewCluster(String message) {
    recordFailure(message);
    needsRebuild = true;
  }

  void requestNewCluster() {
    needsRebuild = true;
  }

  boolean failed() {
    return !failures.isEmpty();
  }

  boolean needsClusterRebuild() {
    return needsRebuild;
  }

  /** Returns the round's title and its failure messages, for the final summary. */
  String summary() {
    return title + ": " + String.join(" ", failures);
  }

  /**
   * Prints a one-line result of this test round. For a failed round, also prints the recorded
   * statuses, the VIP moves, the log directory and the given hint.
   */
  void printResult(MishapTestbed testbed, String replayHint) {
    System.out.printf(
        "%s %s %s (%s): %s%n",
        startTime,
        failed() ? "FAILED" : "passed",
        title,
        ConditionPoller.formatSeconds(ConditionPoller.elapsedSince(startNanos)),
        String.join("; ", notes));
    if (failed()) {
      evidence.add("VIP: " + testbed.vipMonitor().describeVipMovesSince(startNanos));
      evidence.add("Logs: " + testbed.directory());
      evidence.add(replayHint);
      System.out.print(String.join("\n", evidence).indent(4));
    }
  }
}
