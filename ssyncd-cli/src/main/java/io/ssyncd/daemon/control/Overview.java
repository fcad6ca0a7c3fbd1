package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.Advice;
import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.PlaceText;
import io.ssyncd.cli.Verdicts;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * What the status page shows: the answers of {@code status} and the counts of {@code top}, for
 * everybody who reaches the metrics. So there is nothing in it of clients and the keys of their
 * sessions, and warnings that name a weak place of this host do not say where it is.
 */
public final class Overview {
  /** Farms, tables and maps that are told, the largest first. */
  static final int MAX_SCOPES = 200;

  /** In the order of what {@code status} exits with. */
  private static final List<String> HEALTH = List.of("healthy", "degraded", "no-quorum");

  private static final Set<String> NAME_A_WEAK_PLACE =
      Set.of("others-can-change", "control-open", "key-readable");

  /**
   * Their texts are names, paths and counts. In any other warning there may stand, after a colon,
   * an example of a record or what a program or the kernel said, and in that a client.
   */
  static final Set<String> NAME_NO_CLIENTS =
      Set.of(
          "certificate-expires",
          "configuration-differs",
          "data-aside",
          "data-away",
          "data-behind",
          "data-differ",
          "data-not-started",
          "data-port",
          "deaf-leads",
          "disk-full",
          "disk-low",
          "no-quorum",
          "not-kept-current",
          "not-written",
          "pound-deaf",
          "pound-stalled",
          "pound-unreachable",
          "promotion-late",
          "sink-partial",
          "table-emptied",
          "two-nodes",
          "vip-elsewhere",
          "vip-twice");

  private static final Set<String> OF_STATUS =
      Set.of(
          "node",
          "role",
          "state",
          "stateSince",
          "leader",
          "term",
          "epoch",
          "quorum",
          "inSync",
          "appliedIndex",
          "members",
          "keepalived",
          "warnings");

  /** Counting backends takes no more than this part of one processor. */
  private static final int COUNTING_SHARE = 100;

  private final SyncNode node;
  private final Map<String, Supplier<JsonNode>> more;
  private final BackendCounts backends;
  private BackendCounts.Counts counted = new BackendCounts.Counts(List.of(), 0);
  private long countAgainNanos = System.nanoTime();

  /**
   * Of a node that runs.
   *
   * @param more what else there is to show, by field; fit for everybody
   */
  public Overview(SyncNode node, Map<String, Supplier<JsonNode>> more) {
    this.node = node;
    this.more = more;
    this.backends = new BackendCounts(node::table, () -> SessionJson.on(node));
  }

  /** How the cluster stands at this moment. */
  public ObjectNode now() {
    ObjectNode document = of(node.status());
    document.put("cluster", node.cluster());
    document.set("materialise", FollowedJson.of(node.followed()));
    document.set("failovers", FailoversJson.of(node.leaderChanges()));
    more.forEach((field, part) -> document.set(field, part.get()));
    return document;
  }

  /** What a status alone tells. */
  static ObjectNode of(NodeStatus status) {
    ObjectNode all = StatusJson.of(status);
    ObjectNode document = all.deepCopy().retain(OF_STATUS);
    document.put("at", Instant.now().toString());
    document.put("health", HEALTH.get(StatusJson.exit(status)));
    if (!all.path("awaited").isEmpty()) {
      document.put("upgrade", Verdicts.upgrade(all, Foreign::shown));
    }
    for (JsonNode each : document.path("warnings")) {
      advise((ObjectNode) each);
    }
    document.set("feeds", feeds(status));
    document.set("scopes", scopes(status));
    document.put("moreScopes", Math.max(0, status.sessions().size() - MAX_SCOPES));
    return document;
  }

  private static void advise(ObjectNode warning) {
    String code = warning.path("code").asText();
    String text = warning.path("text").asText();
    warning.put("text", forAll(code, text)).put("advice", Advice.of(code, text));
  }

  /** What everybody may read of a warning. */
  private static String forAll(String code, String text) {
    if (NAME_A_WEAK_PLACE.contains(code)) {
      return "ssyncdctl status says where";
    }
    int end = text.indexOf(": ");
    return end < 0 || NAME_NO_CLIENTS.contains(code)
        ? text
        : text.substring(0, end) + ": ssyncdctl status says more";
  }

  private static ArrayNode feeds(NodeStatus status) {
    ArrayNode feeds = JsonNodeFactory.instance.arrayNode();
    for (NodeStatus.FeedStatus feed : status.feeds()) {
      feeds
          .addObject()
          .put("kind", feed.feed().kind().word())
          .put("scope", feed.feed().name())
          .put("started", feed.started())
          .put("connected", feed.connected())
          .put("ingesting", feed.ingesting())
          .put("sink", feed.sink().state());
    }
    return feeds;
  }

  private static ArrayNode scopes(NodeStatus status) {
    ArrayNode scopes = JsonNodeFactory.instance.arrayNode();
    status.sessions().entrySet().stream()
        .sorted(Map.Entry.<Scope, Integer>comparingByValue().reversed())
        .limit(MAX_SCOPES)
        .forEach(
            each ->
                scopes
                    .addObject()
                    .put("kind", each.getKey().kind().word())
                    .put("scope", each.getKey().name())
                    .put("records", each.getValue()));
    return scopes;
  }

  /**
   * What is drawn over time. How many records there are by farm or table, by service and by
   * backend: under the kind, the scope, the service and the backend, as far as it is of one. Counts
   * of backends may be a minute old in a cluster of millions. And how many milliseconds members are
   * behind, under {@code behind} and their names; -1 if that is not known.
   */
  public Map<List<String>, Long> figures() {
    Map<List<String>, Long> all = new HashMap<>();
    for (NodeStatus.MemberStatus member : node.status().members()) {
      Long lag = member.lagMs();
      all.put(List.of("behind", member.name()), lag == null ? -1 : lag);
    }
    TableView table = node.table();
    SessionJson json = SessionJson.on(node);
    table
        .counts()
        .forEach(
            (scope, records) -> {
              String kind = scope.kind().word();
              all.put(List.of(kind, scope.name()), (long) records);
              if (scope.kind().isProxy()) {
                table
                    .groups(scope)
                    .forEach(
                        (one, count) -> {
                          JsonNode part =
                              SessionJson.put(
                                  json.part(one.key()), JsonNodeFactory.instance.objectNode());
                          all.merge(
                              List.of(kind, scope.name(), service(part)), (long) count, Long::sum);
                        });
              }
            });
    for (ObjectNode row : backends()) {
      all.merge(
          List.of(
              row.path("kind").asText(),
              row.path("scope").asText(),
              service(row),
              PlaceText.backend(row)),
          row.path("sessions").asLong(),
          Long::sum);
    }
    return all;
  }

  private synchronized List<ObjectNode> backends() {
    long begin = System.nanoTime();
    if (begin - countAgainNanos >= 0) {
      counted = backends.now();
      long end = System.nanoTime();
      countAgainNanos = end + COUNTING_SHARE * (end - begin);
    }
    return counted.rows();
  }

  private static String service(JsonNode place) {
    return place.has("service") ? PlaceText.of(place) : "";
  }
}
