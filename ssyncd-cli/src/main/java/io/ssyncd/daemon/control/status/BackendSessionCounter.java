package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.TopResponse.RecordCountPerBackend;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.Fields;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Counts the sessions of each backend. The counts come from {@link TableView#countsByTarget}. The
 * result is cached for at least one second, because custom records must be read one by one.
 * Thread-safe.
 */
final class BackendSessionCounter {
  /** The maximum number of backends reported. The backends with the most sessions are chosen. */
  static final int MAX_ROWS = 1_000;

  private static final Duration MIN_RECOUNT_INTERVAL = Duration.ofSeconds(1);
  private static final Comparator<Map.Entry<BackendKey, Long>> BUSIEST_FIRST =
      Map.Entry.<BackendKey, Long>comparingByValue()
          .reversed()
          .thenComparing(
              Map.Entry.comparingByKey(
                  Comparator.comparing(BackendKey::scope)
                      .thenComparing(BackendKey::serviceFields)
                      .thenComparing(BackendKey::backendFields)));

  private final Supplier<TableView> table;
  private final Supplier<RecordJsonConverter> json;
  private long countedNanos;
  private long countedIndex = -1;
  private Collection<BackendSessionCount> counted = List.of();

  /**
   * @param json supplies an up-to-date converter from records to JSON for each request
   */
  BackendSessionCounter(Supplier<TableView> table, Supplier<RecordJsonConverter> json) {
    this.table = table;
    this.json = json;
  }

  /**
   * The session counts of the backends.
   *
   * @param rows one JSON row per backend for {@code ssyncdctl top}, busiest first
   * @param omittedRowCount the number of omitted rows
   */
  record SessionCountsPerBackend(List<RecordCountPerBackend> rows, long omittedRowCount) {}

  /**
   * Identifies one backend, for which sessions are counted. The fields are the values that the
   * output shows for the service and for the backend.
   */
  private record BackendKey(Scope scope, Fields serviceFields, Fields backendFields) {}

  /** The number of sessions of one backend, with one sample session that identifies the backend. */
  private record BackendSessionCount(SessionRecord sample, long sessions) {
    BackendSessionCount plus(BackendSessionCount other) {
      return new BackendSessionCount(sample, sessions + other.sessions);
    }
  }

  synchronized SessionCountsPerBackend currentCounts() {
    long nanos = System.nanoTime();
    long index = table.get().appliedIndex();
    boolean cacheExpired =
        countedIndex < 0 || nanos - countedNanos >= MIN_RECOUNT_INTERVAL.toNanos();
    if (cacheExpired && index != countedIndex) {
      counted = countSessionsPerBackend(table.get(), json.get());
      countedIndex = index;
      countedNanos = System.nanoTime();
    }
    return buildRowsForBusiestBackends(json.get());
  }

  private static Collection<BackendSessionCount> countSessionsPerBackend(
      TableView table, RecordJsonConverter converter) {
    Map<BackendKey, BackendSessionCount> counts = new HashMap<>();
    for (Scope scope : table.counts().keySet()) {
      // The replicated state has no counts for custom records, because only their plug-in knows
      // their backends.
      boolean custom = !RecordCodec.hasKnownTarget(scope.kind());
      Map<SessionRecord, Integer> byTarget = custom ? Map.of() : table.countsByTarget(scope);
      for (SessionRecord record : custom ? table.records(scope) : byTarget.keySet()) {
        Fields target = converter.backendFieldsFromReplicatedRecord(record);
        if (target.isEmpty()) {
          if (custom) {
            // The plug-in names no backends, so reading the rest of the table would be wasted.
            break;
          }
          continue;
        }
        counts.merge(
            new BackendKey(scope, converter.poundServiceFieldsFromKey(record.key()), target),
            new BackendSessionCount(record, byTarget.getOrDefault(record, 1)),
            BackendSessionCount::plus);
      }
    }
    return List.copyOf(counts.values());
  }

  /**
   * Builds one JSON row with the session count for each backend. Sessions that refer to the same
   * backend in different ways, such as by name or by position in pound.cfg, are counted in the same
   * row.
   */
  private SessionCountsPerBackend buildRowsForBusiestBackends(RecordJsonConverter converter) {
    Map<BackendKey, Long> sessions = new HashMap<>();
    for (BackendSessionCount count : counted) {
      SessionRecord sample = count.sample();
      BackendKey backend =
          new BackendKey(
              sample.key().scope(),
              converter.poundServiceFields(sample.key()),
              converter.backendFields(sample));
      sessions.merge(backend, count.sessions(), Long::sum);
    }
    List<RecordCountPerBackend> rows =
        sessions.entrySet().stream()
            .sorted(BUSIEST_FIRST)
            .limit(MAX_ROWS)
            .map(
                row ->
                    new RecordCountPerBackend(
                        new RecordView(toJsonRow(row.getKey())), row.getValue()))
            .toList();
    return new SessionCountsPerBackend(rows, sessions.size() - rows.size());
  }

  private static ObjectNode toJsonRow(BackendKey backend) {
    ObjectNode row = JsonNodeFactory.instance.objectNode();
    row.put("kind", backend.scope().kind().word()).put("scope", backend.scope().name());
    return RecordJsonConverter.copyFieldsToJson(
        backend.backendFields(),
        RecordJsonConverter.copyFieldsToJson(backend.serviceFields(), row));
  }
}
