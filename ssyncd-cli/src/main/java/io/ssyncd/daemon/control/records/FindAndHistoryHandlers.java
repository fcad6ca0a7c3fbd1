package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.Assignment;
import io.ssyncd.cli.response.RecordResponses.Counter;
import io.ssyncd.cli.response.RecordResponses.FindResponse;
import io.ssyncd.cli.response.RecordResponses.HistoryResponse;
import io.ssyncd.cli.response.RecordResponses.LogPosition;
import io.ssyncd.cli.response.RecordResponses.LogRange;
import io.ssyncd.cli.response.RecordResponses.Match;
import io.ssyncd.cli.response.RecordResponses.RecordChangeView;
import io.ssyncd.cli.response.RecordResponses.RecordHistoryView;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.history.LogHistory;
import io.ssyncd.node.history.RecordChange;
import io.ssyncd.node.history.RecordHistory;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Handles the {@code find} and {@code history} requests, which show a client's current records and
 * the log entries that changed them. Scripts depend on the JSON responses (version 1), so the
 * formats must stay compatible.
 */
public final class FindAndHistoryHandlers {
  private static final int DEFAULT_CHANGE_LIMIT = 50;

  private final SyncNode node;

  public FindAndHistoryHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByCommand() {
    return Map.of("find", this::handleFind, "history", this::handleHistory);
  }

  private void handleFind(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    Predicate<SessionKey> keyFilter = parseKeyFilter(request, redactor);
    Optional<String> notice = LocalReplicaRead.begin(node);
    List<SessionRecord> found =
        RecordDisplayOrder.sortForDisplay(node.find(keyFilter, Histories.MAX_RECORDS), redactor);
    Map<SessionKey, RecordHistory> historyByKey = new HashMap<>();
    LogRange log = ResponseJson.empty(LogRange.class);
    if (!found.isEmpty()) {
      LogHistory history = node.history(keyFilter, 1);
      log = LogRange.of(history.from(), history.to());
      history.records().forEach(record -> historyByKey.put(record.key(), record));
    }
    List<Match> matches = new ArrayList<>();
    for (SessionRecord record : found) {
      RecordHistory history = historyByKey.get(record.key());
      RecordChange origin = history == null ? null : history.origin();
      Assignment since =
          new Assignment(
              LogPosition.of(origin), origin == null || history == null || history.certain());
      RecordChange latest =
          history == null || history.changes().isEmpty()
              ? null
              : history.changes().get(history.changes().size() - 1);
      matches.add(
          new Match(new RecordView(redactor.recordToJson(record)), since, LogPosition.of(latest)));
    }
    List<Counter> counters = findCounters(keyFilter, redactor);
    boolean more = Math.max(found.size(), counters.size()) == Histories.MAX_RECORDS;
    reply.sendResult(
        exitCodeForSearchResult(found.isEmpty() ? counters : found, redactor),
        new FindResponse(
            notice, 1, matches, log, counters, more, redactor.wereSecretKeysExcludedFromSearch()));
  }

  /** Returns each balancer's entries in the summed tables, ordered by table, key and balancer. */
  private List<Counter> findCounters(Predicate<SessionKey> keyFilter, SecretRedactor redactor) {
    List<Counter> found = new ArrayList<>();
    node.visitSummedCounters(
        (member, entry) -> {
          if (found.size() < Histories.MAX_RECORDS && keyFilter.test(entry.key())) {
            found.add(new Counter(new RecordView(redactor.recordToJson(entry)), member));
          }
        });
    found.sort(
        Comparator.comparing((Counter each) -> each.record().scope())
            .thenComparing(each -> each.record().key())
            .thenComparing(Counter::member));
    return found;
  }

  /**
   * Returns the exit code of a search. If nothing was found but secret session keys were excluded
   * from the search, the code is "no permission" instead of "not found".
   */
  static int exitCodeForSearchResult(Collection<?> matches, SecretRedactor redactor) {
    if (!matches.isEmpty()) {
      return ExitCode.OK;
    }
    return redactor.wereSecretKeysExcludedFromSearch()
        ? ExitCode.NO_PERMISSION
        : ExitCode.NOT_FOUND;
  }

  private void handleHistory(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    int limit = request.path("limit").asInt(DEFAULT_CHANGE_LIMIT);
    if (limit < 1 || limit > Histories.MAX_CHANGES) {
      throw new IllegalArgumentException(
          "the limit must be between 1 and " + Histories.MAX_CHANGES);
    }
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    Optional<String> notice = LocalReplicaRead.begin(node);
    LogHistory history = node.history(parseKeyFilter(request, redactor), limit);
    List<RecordHistoryView> records = new ArrayList<>();
    for (RecordHistory record : history.records()) {
      records.add(
          new RecordHistoryView(
              new RecordView(redactor.keyToJson(record.key())),
              node.table().get(record.key()) != null,
              record.older(),
              record.changes().stream().map(change -> toView(change, redactor)).toList()));
    }
    reply.sendResult(
        exitCodeForSearchResult(records, redactor),
        new HistoryResponse(
            notice,
            1,
            LogRange.of(history.from(), history.to()),
            records,
            history.more(),
            redactor.wereSecretKeysExcludedFromSearch()));
  }

  private static RecordChangeView toView(RecordChange change, SecretRedactor redactor) {
    SessionRecord after = change.record();
    return new RecordChangeView(
        change.index(),
        Instant.ofEpochMilli(change.atMs()).toString(),
        change.what().name().toLowerCase(Locale.ROOT),
        after == null ? RecordView.NONE : new RecordView(redactor.valuesToJson(after)));
  }

  private static Predicate<SessionKey> parseKeyFilter(ObjectNode request, SecretRedactor redactor) {
    ChangeFilter filter = ChangeFilter.fromRequest(request, redactor);
    if (filter.searchTerm().isEmpty()) {
      throw new IllegalArgumentException("specify a session key or a client address to search for");
    }
    return key -> filter.matchesRecordChange("put", key);
  }
}
