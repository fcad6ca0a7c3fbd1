package io.ssyncd.sink.recent;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.RecentRow;
import org.jspecify.annotations.Nullable;

/**
 * Fills the report of a dry run with examples of what a real write to an xt_recent table would do.
 */
final class RecentTableDryRunReporter {
  private RecentTableDryRunReporter() {}

  /**
   * Reports the rows that the plan would write, remove and keep.
   *
   * @param clockReference converts jiffies to wall-clock time; null if the jiffies counter is
   *     unreadable
   */
  static void reportPlannedActions(
      RecentWritePlan plan, @Nullable JiffiesMoment clockReference, ScopeReport.Tally tally) {
    for (RecentEntryToWrite planned : plan.entriesToWrite()) {
      tally.planned(
          "write",
          () -> planned.address() + ": " + describeWhyEntryNeedsWrite(planned, clockReference));
    }
    plan.obsoleteRowsToRemove()
        .forEach(
            address ->
                tally.planned(
                    "remove",
                    () ->
                        address
                            + ": ssyncd wrote this entry earlier, but it has since expired, been"
                            + " deleted, or moved to another backend"));
    plan.rowsToEvict()
        .forEach(
            address ->
                tally.planned(
                    "remove",
                    () -> address + ": the table is full, and newer entries need the space"));
    plan.localOnlyRowsToKeep()
        .forEach(
            address ->
                tally.planned(
                    "leave", () -> address + ": the entry is not in the replicated state"));
  }

  private static String describeWhyEntryNeedsWrite(
      RecentEntryToWrite planned, @Nullable JiffiesMoment clockReference) {
    RecentRow row = planned.existingRow();
    if (row == null) {
      return "the entry is missing from the kernel table";
    }
    return clockReference == null
        ? "the kernel's entry is older"
        : "the kernel's entry is older by "
            + (planned.entry().lastSeenMs() - clockReference.toWallMs(row.lastSeen()))
            + " ms";
  }
}
