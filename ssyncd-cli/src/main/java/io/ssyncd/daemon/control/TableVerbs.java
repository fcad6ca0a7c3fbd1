package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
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
final class TableVerbs {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final SyncNode node;

  TableVerbs(SyncNode node) {
    this.node = node;
  }

  Map<String, Verb> all() {
    return Map.of("show", this::show, "count", this::count);
  }

  private void show(ObjectNode request, Reply reply) throws IOException, NotPermittedException {
    Masked masked = Masked.on(node, request, reply);
    for (Scope scope : asked(request).keySet()) {
      for (SessionRecord session : SessionOrder.readable(node.table().records(scope), masked)) {
        reply.item(masked.of(session));
      }
    }
    reply.result(Exit.OK, JSON.objectNode());
  }

  private void count(ObjectNode request, Reply reply) throws IOException {
    for (Map.Entry<Scope, Integer> each : asked(request).entrySet()) {
      reply.item(countOf(each.getKey(), each.getValue()));
    }
    reply.result(Exit.OK, JSON.objectNode());
  }

  /** Returns the record count of each farm, table or map that the request selects. */
  private SortedMap<Scope, Integer> asked(ObjectNode request) {
    Kinds kinds = new Kinds(node.kinds());
    Kind kind = kinds.kind(request);
    Scope only = kinds.scope(request);
    SortedMap<Scope, Integer> counts = new TreeMap<>(node.table().counts());
    counts.keySet().removeIf(its -> its.kind() != kind || only != null && !only.equals(its));
    return counts;
  }

  private ObjectNode countOf(Scope scope, int count) {
    ObjectNode item = JSON.objectNode();
    item.put("kind", scope.kind().word());
    item.put("scope", scope.name());
    item.put("count", count);
    if (scope.kind().isProxy()) {
      item.putArray("services").addAll(services(node.table().groups(scope), SessionJson.on(node)));
    }
    return item;
  }

  /**
   * Returns one session count for each Pound service, in the order that the {@code show} command
   * uses.
   */
  static List<ObjectNode> services(Map<SessionRecord, Integer> groups, SessionJson json) {
    List<ObjectNode> services = new ArrayList<>();
    for (List<SessionRecord> part : SessionOrder.parts(groups.keySet(), json)) {
      services.add(
          SessionJson.put(json.part(part.get(0).key()), JSON.objectNode())
              .put("count", part.stream().mapToInt(groups::get).sum()));
    }
    return services;
  }
}
