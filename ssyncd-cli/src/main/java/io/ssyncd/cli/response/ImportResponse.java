package io.ssyncd.cli.response;

import io.ssyncd.cli.response.RecordResponses.RecordCountView;
import io.ssyncd.cli.response.ResponseJson.Inline;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The progress or the result of {@code import}, which copies records from a legacy C++ ssyncd
 * master. The Javadoc of {@code ImportReport} describes the fields.
 *
 * @param complete whether the import has received all records that the master already held
 */
public record ImportResponse(
    int version,
    String master,
    boolean connected,
    long connections,
    Optional<String> lastError,
    long seconds,
    boolean complete,
    String completeBy,
    @Inline Map<String, LegacyMessageCounts> countsByKind,
    long clearsIgnored,
    long absent,
    long tableFull,
    MasterTime time,
    List<RecordCountView> scopes,
    List<String> notes) {

  /** Counts the master's messages for one record kind by their outcome. */
  public record LegacyMessageCounts(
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
      Map<String, Long> refused) {}

  public record MasterTime(
      int jiffiesPerSecond,
      Optional<Integer> measured,
      boolean agesWithin2s,
      Optional<Long> sessionLagMs) {}
}
