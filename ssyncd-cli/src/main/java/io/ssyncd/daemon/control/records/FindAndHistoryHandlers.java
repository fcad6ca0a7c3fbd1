package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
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
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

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
    ObjectNode document = LocalReplicaRead.begin(node).put("version", 1);
    List<SessionRecord> found =
        RecordDisplayOrder.sortForDisplay(node.find(keyFilter, Histories.MAX_RECORDS), redactor);
    Map<SessionKey, RecordHistory> historyByKey = new HashMap<>();
    ArrayNode matches = document.putArray("matches");
    ObjectNode log = document.putObject("log");
    if (found.isEmpty()) {
      log.putNull("from").putNull("to");
    } else {
      LogHistory history = node.history(keyFilter, 1);
      log.put("from", history.from()).put("to", history.to());
      history.records().forEach(record -> historyByKey.put(record.key(), record));
    }
    for (SessionRecord record : found) {
      ObjectNode match = redactor.recordToJson(record);
      RecordHistory history = historyByKey.get(record.key());
      RecordChange origin = history == null ? null : history.origin();
      putLogIndexAndTimestamp(match.putObject("since"), origin)
          .put("certain", origin == null || history == null || history.certain());
      RecordChange latest =
          history == null || history.changes().isEmpty()
              ? null
              : history.changes().get(history.changes().size() - 1);
      putLogIndexAndTimestamp(match.putObject("latest"), latest);
      matches.add(match);
    }
    List<ObjectNode> counters = findCounters(keyFilter, redactor);
    document.putArray("counters").addAll(counters);
    document.put("more", Math.max(found.size(), counters.size()) == Histories.MAX_RECORDS);
    reply.sendResult(
        exitCodeForSearchResult(found.isEmpty() ? counters : found, redactor),
        redactor.withSecretsSkippedFlag(document));
  }

  /** Returns each balancer's entries in the summed tables, ordered by table, key and balancer. */
  private List<ObjectNode> findCounters(Predicate<SessionKey> keyFilter, SecretRedactor redactor) {
    List<ObjectNode> found = new ArrayList<>();
    node.visitSummedCounters(
        (member, entry) -> {
          if (found.size() < Histories.MAX_RECORDS && keyFilter.test(entry.key())) {
            found.add(redactor.recordToJson(entry).put("member", member));
          }
        });
    found.sort(
        Comparator.comparing((ObjectNode each) -> each.path("scope").asText())
            .thenComparing(each -> each.path("key").asText())
            .thenComparing(each -> each.path("member").asText()));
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

  /**
   * Adds the log index and time of a change. Both are null if the change is older than the retained
   * Raft log.
   */
  private static ObjectNode putLogIndexAndTimestamp(ObjectNode to, @Nullable RecordChange change) {
    return change == null
        ? to.putNull("index").putNull("at")
        : to.put("index", change.index()).put("at", formatTimestamp(change.atMs()));
  }

  private void handleHistory(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    int limit = request.path("limit").asInt(DEFAULT_CHANGE_LIMIT);
    if (limit < 1 || limit > Histories.MAX_CHANGES) {
      throw new IllegalArgumentException(
          "the limit must be between 1 and " + Histories.MAX_CHANGES);
    }
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    ObjectNode document = LocalReplicaRead.begin(node).put("version", 1);
    LogHistory history = node.history(parseKeyFilter(request, redactor), limit);
    document.putObject("log").put("from", history.from()).put("to", history.to());
    ArrayNode records = document.putArray("records");
    for (RecordHistory record : history.records()) {
      ObjectNode item = redactor.keyToJson(record.key());
      item.put("held", node.table().get(record.key()) != null);
      item.put("older", record.older());
      ArrayNode changes = item.putArray("changes");
      for (RecordChange change : record.changes()) {
        ObjectNode at =
            changes
                .addObject()
                .put("index", change.index())
                .put("at", formatTimestamp(change.atMs()))
                .put("op", change.what().name().toLowerCase(Locale.ROOT));
        SessionRecord after = change.record();
        if (after != null) {
          at.setAll(redactor.valuesToJson(after));
        }
      }
      records.add(item);
    }
    document.put("more", history.more());
    reply.sendResult(
        exitCodeForSearchResult(history.records(), redactor),
        redactor.withSecretsSkippedFlag(document));
  }

  private static Predicate<SessionKey> parseKeyFilter(ObjectNode request, SecretRedactor redactor) {
    ChangeFilter filter = ChangeFilter.fromRequest(request, redactor);
    if (filter.searchTerm().isEmpty()) {
      throw new IllegalArgumentException("specify a session key or a client address to search for");
    }
    return key -> filter.matchesRecordChange("put", key);
  }

  private static String formatTimestamp(long ms) {
    return Instant.ofEpochMilli(ms).toString();
  }
}
