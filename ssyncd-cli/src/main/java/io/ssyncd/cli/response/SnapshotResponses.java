package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import io.ssyncd.session.Kind;
import io.ssyncd.table.state.SavedTable;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The results of the {@code snapshot} subcommands. */
public final class SnapshotResponses {
  private SnapshotResponses() {}

  /**
   * The header of a snapshot file.
   *
   * @param http the number of HTTP sessions
   * @param recent the number of xt_recent entries
   * @param otherCounts the number of records of each other kind
   */
  public record SnapshotHeader(
      int version,
      String cluster,
      String member,
      long index,
      long epoch,
      String savedAt,
      long http,
      long recent,
      String digest,
      @Inline Map<String, Long> otherCounts) {

    public static SnapshotHeader of(SavedTable saved) {
      return new SnapshotHeader(
          1,
          saved.cluster(),
          saved.member(),
          saved.index(),
          saved.epoch(),
          Instant.ofEpochMilli(saved.savedAtMs()).toString(),
          saved.httpSessions(),
          saved.recentEntries(),
          saved.digest(),
          ResponseJson.convert(saved.others(), Kind::word, count -> count));
    }
  }

  /**
   * A streamed part of a snapshot file.
   *
   * @param data binary data, which the JSON text encodes in Base64
   */
  public record Chunk(JsonNode data) {}

  /**
   * @param notice a warning, which ssyncdctl moves to standard error
   */
  public record SaveResponse(
      @Inline SnapshotHeader header, boolean stale, @OmitIfDefault Optional<String> notice) {}

  /**
   * @param entry the log index of the restore
   * @param kept how many records in the cluster were kept because they are newer than the file
   * @param skipped how many overrides in the file were skipped
   */
  public record RestoreResponse(
      @Inline SnapshotHeader header, long entry, long kept, long skipped) {

    /** Returns how many of the file's records a restore into a running cluster skips. */
    public static long countSkippedOverrides(SavedTable saved, Collection<Kind> included) {
      return saved.others().keySet().stream()
          .filter(kind -> kind.isOverride() && !included.contains(kind))
          .mapToLong(saved::count)
          .sum();
    }
  }

  /**
   * @param abandoned whether the partial data of an interrupted restore was found and discarded
   */
  public record AbandonResponse(boolean abandoned) {}

  /** The result of {@code snapshot show}, which ssyncdctl builds without the daemon. */
  public record SnapshotContents(
      @Inline SnapshotHeader header, List<String> services, List<FarmOrTableRecordCount> scopes) {}
}
