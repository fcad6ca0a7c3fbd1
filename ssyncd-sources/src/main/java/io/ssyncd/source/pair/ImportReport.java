package io.ssyncd.source.pair;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;

/**
 * The progress of an import from a legacy master.
 *
 * @param master the legacy master's {@code host:port}
 * @param connected whether the master is connected now
 * @param connections the number of connections so far
 * @param lastError the last connection error, or an empty string
 * @param seconds the time since the import started
 * @param dumpEnded how the end of the latest dump was detected; NOT_YET while the dump is running
 * @param counts the counters for each record kind
 * @param scopes the number of imported and not deleted records in each farm and table
 * @param absent how many imported records were missing from the latest complete dump; they stay
 *     until they expire
 * @param clears how often the master reported that its connection to a Pound opened or closed
 * @param time the estimates of the master's clocks
 * @param tableFull how many records were rejected because of the cluster's size limits
 */
public record ImportReport(
    String master,
    boolean connected,
    int connections,
    String lastError,
    long seconds,
    DumpEnd.How dumpEnded,
    SortedMap<Kind, Counts> counts,
    SortedMap<Scope, Integer> scopes,
    long absent,
    long clears,
    Time time,
    long tableFull) {
  /** Live changes arrive within 2 s, so a much larger lag indicates clock skew. */
  private static final long CLOCK_SKEW_THRESHOLD_MS = 5_000;

  /**
   * The import counters of one record kind. Each frame counts in {@code frames} and in exactly one
   * of the other counters.
   *
   * @param frames frames received
   * @param added records that this import received for the first time
   * @param updated changes to records that were already imported
   * @param unchanged records that the cluster already had in the same state
   * @param thinned last-access updates that were skipped because of throttling ({@code
   *     http.thinning})
   * @param older records that were skipped because the cluster has a newer version
   * @param expired records that had already expired when they arrived
   * @param removed deletions that were applied to the cluster
   * @param held deletions that are still being delayed
   * @param kept deletions that were discarded because the record reappeared, the cluster's record
   *     is newer, the master disconnected, or a whole service or table was emptied
   * @param refused invalid records, by reason
   */
  public record Counts(
      long frames,
      long added,
      long updated,
      long unchanged,
      long thinned,
      long older,
      long expired,
      long removed,
      long held,
      long kept,
      SortedMap<String, Long> refused) {}

  /**
   * What the import has learned about the legacy master's jiffies counter and wall clock. A live
   * update is a change that the master sends after its initial dump.
   *
   * @param jiffiesPerSecond the configured or default tick rate
   * @param measured the tick rate measured from live updates; empty until known
   * @param anchored whether a live xt_recent update has arrived, which makes the ages of imported
   *     entries accurate to 2 s. Until then, the newest entry gets age 0, so all entries look too
   *     young.
   * @param sessionLagMs how far the master's clock is behind this host's, estimated as the lowest
   *     age of a live session update on arrival. Negative if the master's clock is ahead, and empty
   *     before the first live update.
   */
  public record Time(
      int jiffiesPerSecond, OptionalInt measured, boolean anchored, OptionalLong sessionLagMs) {}

  /** Returns messages for the operator about uncertain or suspicious results. */
  public List<String> notes() {
    List<String> notes = new ArrayList<>();
    Counts recent = counts.get(Kind.RECENT);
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
    if (dumpEnded == DumpEnd.How.NOT_YET) {
      notes.add(
          "The import may be incomplete, because the end of the legacy master's initial dump was"
              + " not detected.");
    }
    if (absent > 0) {
      notes.add(
          "After the import reconnected, "
              + absent
              + " records that it had imported earlier were missing from the legacy master's dump."
              + " These records stay in the cluster until they expire.");
    }
    if (tableFull > 0) {
      notes.add(
          tableFull
              + " records were dropped because the cluster reached http.max-sessions,"
              + " recent.max-entries or the size limit of the replicated state.");
    }
    return notes;
  }
}
