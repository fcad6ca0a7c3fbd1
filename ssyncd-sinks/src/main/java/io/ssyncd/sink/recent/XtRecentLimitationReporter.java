package io.ssyncd.sink.recent;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.recent.XtRecentModule;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** Adds notes to an xt_recent table's write report that explain what the kernel cannot store. */
final class XtRecentLimitationReporter {
  private final XtRecentModule module;
  private final String table;
  private final ScopeReport.Tally tally;

  XtRecentLimitationReporter(XtRecentModule module, String table, ScopeReport.Tally tally) {
    this.module = module;
    this.table = table;
    this.tally = tally;
  }

  void addNoteOnUnreadableJiffies(IOException why) {
    tally.note(
        "ssyncd cannot restore the age of xt_recent entries. It writes only the entries that the"
            + " kernel table lacks, and marks them as last seen now. Cause: "
            + why.getMessage());
  }

  /**
   * Adds notes for entries that exceed the module's limits. Returns a warning text if the table is
   * too small for the entries.
   */
  Optional<String> checkEntriesAgainstModuleLimits(List<RecentEntry> entries) {
    OptionalInt stamps = module.stampsPerEntry();
    int capacity = module.room();
    if (stamps.isPresent()) {
      int ring = Math.max(1, Integer.highestOneBit(stamps.getAsInt() * 2 - 1));
      long longer = entries.stream().filter(entry -> entry.stamps() > ring).count();
      if (longer > 0) {
        tally.note(
            longer
                + " replicated entries have more hits than xt_recent stores per entry on this host"
                + " (ip_pkt_list_tot = "
                + stamps.getAsInt()
                + ").");
      }
    }
    if (entries.size() <= capacity) {
      return Optional.empty();
    }
    String text =
        "The replicated state has "
            + entries.size()
            + " entries for the xt_recent table "
            + table
            + ", but ip_list_tot is "
            + capacity
            + " on this host. Raise this module parameter.";
    tally.note(text);
    return Optional.of(text);
  }

  /**
   * Notes in the write report how many rows ssyncd must expire itself. These rows were written with
   * the current time instead of the client's last-seen time, so the kernel would keep them too
   * long.
   */
  void addRowExpiryNote(long rows, TablePolicy policy) {
    if (rows > 0 && policy.persistence().isPresent()) {
      tally.note(
          rows
              + " entries were written with the current time as their last-seen time, so the kernel"
              + " would keep them too long. ssyncd removes each of them "
              + policy.persistence().get().toSeconds()
              + " s after its client was really last seen.");
    }
  }

  /**
   * Adds notes to the write report that explain what the kernel module cannot restore, and why
   * entries are skipped or removed.
   */
  void addLimitationNotes(RecentWritePlan plan, RecentWritePlan.PlanContext context) {
    if (plan.replicatedDeletionCount() > 0) {
      tally.note(
          plan.replicatedDeletionCount()
              + " entries are removed from the kernel, because they are no longer in the replicated"
              + " state.");
    }
    if (plan.locallyDeletedEntryCount() > 0) {
      tally.note(
          plan.locallyDeletedEntryCount()
              + " entries were deleted from the kernel table by a user or another program. ssyncd"
              + " replicates these deletions, so the entries are not restored.");
    }
    if (context.writeFormat() == XtRecentCommandFormat.LEGACY) {
      tally.note(
          "This host's xt_recent module is patched with the legacy restore command of the C++"
              + " ssyncd. That command restores at most "
              + LegacyModuleRecentWriter.MAX_STAMPS
              + " hits per IPv4 entry, and only the address of an IPv6 entry.");
    }
    if (context.writeFormat() != XtRecentCommandFormat.STOCK) {
      return;
    }
    tally.note(
        context.policy().hits() == TablePolicy.Hits.REPLAY
            ? "The stock xt_recent module cannot restore ages or TTLs, so every hit is restored"
                + " with the current time as its timestamp."
            : "The stock xt_recent module cannot restore ages, hit counts or TTLs, so each entry is"
                + " restored as one hit at the current time.");
    if (context.policy().persistence().isEmpty() && !plan.entriesToWrite().isEmpty()) {
      tally.note(
          "recent.policies sets no persistence time (seconds) for this table, so entries of any age"
              + " are written to the kernel.");
    }
    long movedClients =
        plan.obsoleteRowsToRemove().size()
            - plan.expiredRowCount()
            - plan.replicatedDeletionCount();
    if (movedClients > 0) {
      tally.note(
          movedClients
              + " entries that ssyncd wrote are removed, because their clients have since moved to"
              + " another backend and have newer entries in that backend's xt_recent table.");
    }
    if (plan.expiredRowCount() > 0) {
      tally.note(
          plan.expiredRowCount()
              + " entries that ssyncd wrote are removed, because they have expired.");
    }
    if (plan.supersededEntryCount() > 0) {
      tally.note(
          plan.supersededEntryCount()
              + " entries are not written, because their clients have since moved to another"
              + " backend and have newer entries in that backend's xt_recent table.");
    }
  }
}
