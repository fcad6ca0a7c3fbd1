package io.ssyncd.source.pair;

import io.ssyncd.session.Kind;
import java.util.ArrayList;
import java.util.List;

/** Builds the explanatory notes and warnings that accompany the counts of an import report. */
final class ImportReportNotes {
  /** Live changes arrive within 2 s, so a much larger lag indicates clock skew. */
  private static final long CLOCK_SKEW_THRESHOLD_MS = 5_000;

  private ImportReportNotes() {}

  static List<String> buildNotes(ImportReport report) {
    List<String> notes = new ArrayList<>();
    ImportReport.Time time = report.time();
    ImportReport.Counts recent = report.counts().get(Kind.RECENT);
    if (recent != null && recent.added() > 0) {
      notes.add(
          "The ages of imported xt_recent entries were computed with "
              + time.jiffiesPerSecond()
              + " jiffies per second (--hz). "
              + (time.anchored()
                  ? "The entries may appear up to 2 s younger than they are."
                  : "The entries appear younger than they are, because their ages are counted from"
                      + " the newest entry instead of from now. ssyncd learns the legacy master's"
                      + " current jiffies only when a client arrives, and no client arrived"
                      + " during the import."));
    }
    time.measured()
        .ifPresent(
            hz -> {
              if (hz != time.jiffiesPerSecond()) {
                notes.add(
                    "The legacy master's kernel counts "
                        + hz
                        + " jiffies per second, so all imported ages are wrong. Import again with"
                        + " --hz "
                        + hz
                        + ".");
              }
            });
    time.sessionLagMs()
        .ifPresent(
            lag -> {
              if (lag > CLOCK_SKEW_THRESHOLD_MS || lag < -1000) {
                notes.add(
                    "The legacy master's clock is "
                        + Math.abs(lag) / 1000
                        + " s "
                        + (lag < 0 ? "ahead of" : "behind")
                        + " this host's clock, so imported sessions appear that much "
                        + (lag < 0 ? "younger" : "older")
                        + ". Synchronise the clocks.");
              }
            });
    if (report.dumpEnded() == DumpEnd.How.NOT_YET) {
      notes.add(
          "The import may be incomplete, because the end of the legacy master's initial dump was"
              + " not detected.");
    }
    if (report.absent() > 0) {
      notes.add(
          "After the import reconnected, "
              + report.absent()
              + " records that it had imported earlier were missing from the legacy master's dump."
              + " These records stay in the cluster until they expire.");
    }
    if (report.tableFull() > 0) {
      notes.add(
          report.tableFull()
              + " records were dropped because the cluster reached http.max-sessions,"
              + " recent.max-entries or the size limit of the replicated state.");
    }
    return notes;
  }
}
