package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Handles {@code show} and {@code count}, which read this member's copy of the replicated state.
 */
public final class RecordQueryHandlers {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final SyncNode node;

  public RecordQueryHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of("show", this::handleShowRecords, "count", this::handleCount);
  }

  private void handleShowRecords(ObjectNode request, ControlResponse reply)
      throws IOException, LogUnavailableException, NotPermittedException {
    ObjectNode result = LocalReplicaRead.begin(node);
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    for (Scope scope : countRequestedRecords(request).keySet()) {
      for (SessionRecord session :
          RecordDisplayOrder.sortForDisplay(node.table().records(scope), redactor)) {
        reply.sendItem(redactor.recordToJson(session));
      }
    }
    reply.sendResult(ExitCode.OK, result);
  }

  private void handleCount(ObjectNode request, ControlResponse reply)
      throws IOException, LogUnavailableException {
    ObjectNode result = LocalReplicaRead.begin(node);
    for (Map.Entry<Scope, Integer> each : countRequestedRecords(request).entrySet()) {
      reply.sendItem(recordCountJson(each.getKey(), each.getValue()));
    }
    reply.sendResult(ExitCode.OK, result);
  }

  private SortedMap<Scope, Integer> countRequestedRecords(ObjectNode request) {
    ConfiguredRecordKinds kinds = new ConfiguredRecordKinds(node.kinds());
    Kind kind = kinds.parseKind(request);
    Scope only = kinds.parseOptionalFarmOrTable(request);
    SortedMap<Scope, Integer> counts = new TreeMap<>(node.table().counts());
    counts.keySet().removeIf(its -> its.kind() != kind || only != null && !only.equals(its));
    return counts;
  }

  private ObjectNode recordCountJson(Scope scope, int count) {
    ObjectNode item = JSON.objectNode();
    item.put("kind", scope.kind().word());
    item.put("scope", scope.name());
    item.put("count", count);
    if (scope.kind().isProxy()) {
      item.putArray("services")
          .addAll(
              sessionCountsPerServiceToJson(
                  node.table().groups(scope), RecordJsonConverter.forNode(node)));
    }
    return item;
  }

  /**
   * Returns the session count of each Pound service, in the order of {@code ssyncdctl show}.
   *
   * @param sessionCountsBySampleSession session counts, each keyed by a sample session that
   *     identifies the service. Counts for the same service are added together.
   */
  static List<ObjectNode> sessionCountsPerServiceToJson(
      Map<SessionRecord, Integer> sessionCountsBySampleSession, RecordJsonConverter converter) {
    List<ObjectNode> services = new ArrayList<>();
    for (List<SessionRecord> part :
        RecordDisplayOrder.groupByService(sessionCountsBySampleSession.keySet(), converter)) {
      services.add(
          RecordJsonConverter.copyFieldsToJson(
                  converter.poundServiceFields(part.get(0).key()), JSON.objectNode())
              .put("count", part.stream().mapToInt(sessionCountsBySampleSession::get).sum()));
    }
    return services;
  }
}
