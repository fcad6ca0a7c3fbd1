package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.ListingResponse;
import io.ssyncd.cli.response.RecordResponses.RecordCountView;
import io.ssyncd.cli.response.RecordResponses.ServiceCount;
import io.ssyncd.cli.response.RecordView;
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
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Handles {@code show}, {@code count} and {@code watch}, which read this member's copy of the
 * replicated state.
 */
public final class RecordQueryHandlers {

  private final SyncNode node;

  public RecordQueryHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "show", this::handleShowRecords, "count", this::handleCount, "watch", this::handleWatch);
  }

  private void handleShowRecords(ObjectNode request, ControlResponse reply)
      throws IOException, LogUnavailableException, NotPermittedException {
    ListingResponse result =
        new ListingResponse(LocalReplicaRead.begin(node), /* secretsSkipped= */ false);
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    for (Scope scope : countRequestedRecords(request).keySet()) {
      for (SessionRecord session :
          RecordDisplayOrder.sortForDisplay(node.table().records(scope), redactor)) {
        reply.sendItem(redactor.recordToJson(session));
      }
    }
    for (Map.Entry<String, List<SessionRecord>> share : findSummedCounters(request).entrySet()) {
      for (SessionRecord counter : RecordDisplayOrder.sortForDisplay(share.getValue(), redactor)) {
        reply.sendItem(redactor.recordToJson(counter).put("member", share.getKey()));
      }
    }
    reply.sendResult(ExitCode.OK, result);
  }

  /**
   * Returns each balancer's entries if the request names a summed table. They are no replicated
   * records, so a request for all tables omits them.
   */
  private SortedMap<String, List<SessionRecord>> findSummedCounters(ObjectNode request) {
    Scope table = new ConfiguredRecordKinds(node.kinds()).parseOptionalFarmOrTable(request);
    SortedMap<String, List<SessionRecord>> byMember = new TreeMap<>();
    if (table != null && table.kind().supportsActiveActive()) {
      node.visitSummedCounters(
          (member, counter) -> {
            if (counter.key().scope().equals(table)) {
              byMember.computeIfAbsent(member, unused -> new ArrayList<>()).add(counter);
            }
          });
    }
    return byMember;
  }

  private void handleCount(ObjectNode request, ControlResponse reply)
      throws IOException, LogUnavailableException {
    ListingResponse result =
        new ListingResponse(LocalReplicaRead.begin(node), /* secretsSkipped= */ false);
    SortedMap<Scope, Integer> counts = countRequestedRecords(request);
    findSummedCounters(request).values().stream()
        .flatMap(List::stream)
        .map(SessionRecord::key)
        .distinct()
        .forEach(key -> counts.merge(key.scope(), 1, Integer::sum));
    for (Map.Entry<Scope, Integer> each : counts.entrySet()) {
      reply.sendItem(toRecordCount(each.getKey(), each.getValue()));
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

  private RecordCountView toRecordCount(Scope scope, int count) {
    return new RecordCountView(
        scope.kind().word(),
        scope.name(),
        count,
        scope.kind().isProxy()
            ? Optional.of(
                countSessionsPerService(
                    node.table().groups(scope), RecordJsonConverter.forNode(node)))
            : Optional.empty());
  }

  /**
   * Returns the session count of each Pound service, in the order of {@code ssyncdctl show}.
   *
   * @param sessionCountsBySampleSession session counts, each keyed by a sample session that
   *     identifies the service. Counts for the same service are added together.
   */
  static List<ServiceCount> countSessionsPerService(
      Map<SessionRecord, Integer> sessionCountsBySampleSession, RecordJsonConverter converter) {
    List<ServiceCount> services = new ArrayList<>();
    for (List<SessionRecord> part :
        RecordDisplayOrder.groupByService(sessionCountsBySampleSession.keySet(), converter)) {

      services.add(
          new ServiceCount(
              new RecordView(converter.poundServiceToJson(part.get(0).key())),
              part.stream().mapToInt(sessionCountsBySampleSession::get).sum()));
    }
    return services;
  }

  /**
   * Handles {@code watch} by running one {@link WatchCommandStream} per client until the client
   * disconnects.
   */
  private void handleWatch(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    WatchCommandStream watch =
        new WatchCommandStream(
            ChangeFilter.fromRequest(request, redactor),
            redactor,
            key -> node.known().other(key, node.table()) != null);
    reply.allowEvictionAtConnectionLimit(watch::evictToMakeRoomForNewClient);
    node.onApplied(watch);
    try {
      watch.sendChangesUntilDisconnected(reply, node.table().appliedIndex());
    } finally {
      node.noMore(watch);
    }
  }
}
