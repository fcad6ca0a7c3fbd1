package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import io.ssyncd.node.history.RecordChange;
import io.ssyncd.session.Scope;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The responses to the commands that list, search or clear records, or start or stop their
 * replication. These fields have the same meaning in each:
 *
 * <ul>
 *   <li>{@code notice} warns that the local replica may be behind. ssyncdctl moves it to standard
 *       error.
 *   <li>{@code secretsSkipped} says that a search skipped secret session keys, such as passwords,
 *       because the user may not see them.
 *   <li>{@code more} says that further records match.
 * </ul>
 */
public final class RecordResponses {
  private RecordResponses() {}

  /**
   * The result that follows the streamed items of {@code show}, {@code count} and {@code overrides
   * list}.
   */
  public record ListingResponse(
      @OmitIfDefault Optional<String> notice, @OmitIfDefault boolean secretsSkipped) {}

  /** A record count in the responses to {@code count} and {@code import}. */
  public record RecordCountView(
      String kind,
      String scope,
      long count,
      @OmitIfDefault Optional<List<ServiceCount>> services) {}

  /** The number of sessions of one Pound service. */
  public record ServiceCount(@Inline RecordView service, long count) {}

  public record FindResponse(
      @OmitIfDefault Optional<String> notice,
      int version,
      List<Match> matches,
      LogRange log,
      List<Counter> counters,
      boolean more,
      @OmitIfDefault boolean secretsSkipped) {}

  /** The first and last index of the Raft log that was searched, if it was. */
  public record LogRange(Optional<Long> from, Optional<Long> to) {

    public static LogRange of(long from, long to) {
      return new LogRange(Optional.of(from), Optional.of(to));
    }
  }

  /** A record, with the log entries that assigned its backend and that last updated it. */
  public record Match(@Inline RecordView record, Assignment since, LogPosition latest) {}

  /**
   * @param certain false if an older entry, which log compaction has removed, may have assigned the
   *     client to its backend
   */
  public record Assignment(@Inline LogPosition position, boolean certain) {}

  /** The index and time of a Raft log entry. Both are empty if log compaction has removed it. */
  public record LogPosition(Optional<Long> index, Optional<String> at) {

    public static LogPosition of(@Nullable RecordChange change) {
      return change == null
          ? ResponseJson.empty(LogPosition.class)
          : new LogPosition(
              Optional.of(change.index()),
              Optional.of(Instant.ofEpochMilli(change.atMs()).toString()));
    }
  }

  /** One balancer's entry in a summed table. */
  public record Counter(@Inline RecordView record, String member) {}

  public record HistoryResponse(
      @OmitIfDefault Optional<String> notice,
      int version,
      LogRange log,
      List<RecordHistoryView> records,
      boolean more,
      @OmitIfDefault boolean secretsSkipped) {}

  /**
   * One record and its past changes.
   *
   * @param held whether the record is still in the replicated state
   * @param older the number of changes that are not listed
   */
  public record RecordHistoryView(
      @Inline RecordView key, boolean held, long older, List<RecordChangeView> changes) {}

  public record RecordChangeView(long index, String at, String op, @Inline RecordView values) {}

  /**
   * A streamed item of {@code watch}.
   *
   * @param op {@code put} or {@code delete} for one record, {@code clear} for many records, or
   *     {@code restored} if a snapshot replaced the whole replicated state. It is empty in an item
   *     that only reports the log index.
   */
  public record WatchItem(
      @OmitIfDefault String op,
      @Inline RecordView record,
      long index,
      @OmitIfDefault boolean secretsSkipped) {}

  /**
   * @param first whether replication was completely off for the record kind before this request.
   *     For example, after {@code start http shop}, true means that no Pound farm at all was being
   *     replicated before.
   */
  public record StartStopResponse(boolean first) {}

  /**
   * @param first always false; see {@link StartStopResponse}
   * @param emptied the number of removed records by farm, table or map
   */
  public record ClearResponse(boolean first, Map<String, Integer> emptied) {

    public static ClearResponse of(Map<Scope, Integer> cleared) {
      return new ClearResponse(false, ResponseJson.convert(cleared, Scope::name, count -> count));
    }
  }

  public record OverridesResetResponse(
      int version,
      String result,
      List<FarmOrTableRecordCount> scopes,
      @OmitIfDefault boolean secretsSkipped) {}
}
