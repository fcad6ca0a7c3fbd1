package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.PlaceText;
import io.ssyncd.cli.Verdicts;
import io.ssyncd.cli.WarningsJson;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberDetails;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.Redaction;
import io.ssyncd.node.warning.WarningGroups;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the status page shows: the answers of {@code status} and the counts of {@code top}, for
 * everybody who reaches the metrics. So there is nothing in it of clients and the keys of their
 * sessions, and warnings that name a weak place of this host do not say where it is.
 */
public final class Overview {
  /** Farms, tables and maps that are told, the largest first. */
  static final int MAX_SCOPES = 200;

  /** The figure that counts the records of all kinds. */
  private static final List<String> TOTAL = List.of("total");

  /** In the order of what {@code status} exits with. */
  private static final List<String> HEALTH = List.of("healthy", "degraded", "no-quorum");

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
          "keepalived");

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
    addDetails(document, node.memberDetails());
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
      document.put("upgrade", Verdicts.upgrade(new StatusResponse(all), Foreign::shown));
    }
    document.set("warnings", warnings(status));
    document.set("feeds", feeds(status));
    document.set("records", recordsByKind(status));
    document.set("scopes", scopes(status));
    document.put("moreScopes", Math.max(0, status.sessions().size() - MAX_SCOPES));
    return document;
  }

  /** Adds the VIP, last contact, release and uptime to each member of the document. */
  static void addDetails(ObjectNode document, List<MemberDetails> details) {
    for (JsonNode member : document.path("members")) {
      MemberDetails its = detailsOf(member.path("name").asText(), details);
      ((ObjectNode) member)
          .put("holdsVip", its.holdsVip())
          .put("lastContactMs", millis(its.sinceLastContact()))
          .put("release", its.version())
          .put("uptimeMs", millis(its.uptime()));
    }
  }

  /** A member that was removed after the status was taken has no details. */
  private static MemberDetails detailsOf(String name, List<MemberDetails> details) {
    return details.stream()
        .filter(each -> each.name().equals(name))
        .findFirst()
        .orElseGet(() -> new MemberDetails(name, /* holdsVip= */ false, null, null, null));
  }

  private static @Nullable Long millis(@Nullable Duration time) {
    return time == null ? null : time.toMillis();
  }

  /** Counts all records, including those of scopes beyond {@link #MAX_SCOPES}. */
  private static ObjectNode recordsByKind(NodeStatus status) {
    ObjectNode records = JsonNodeFactory.instance.objectNode();
    status
        .sessions()
        .forEach(
            (scope, count) -> {
              String kind = scope.kind().word();
              records.put(kind, records.path(kind).asLong() + count);
            });
    return records;
  }

  /**
   * Returns the lag to draw, or -1 if it is unknown. The measured lag stops growing after about
   * half a minute, so the time since the last contact takes over for an unreachable member.
   */
  static long lagMs(NodeStatus.MemberStatus member, List<MemberDetails> details) {
    Long lag = member.lagMs();
    Duration away =
        member.reachable() ? null : detailsOf(member.name(), details).sinceLastContact();
    return Math.max(lag == null ? -1 : lag, away == null ? -1 : away.toMillis());
  }

  /** Returns the redacted warnings, ordered and numbered by {@code group}, each cause first. */
  private static ArrayNode warnings(NodeStatus status) {
    ArrayNode warnings = JsonNodeFactory.instance.arrayNode();
    List<List<Warning>> groups = WarningGroups.of(status.warnings());
    for (int group = 0; group < groups.size(); group++) {
      for (Warning warning : groups.get(group)) {
        warnings.add(WarningsJson.of(Redaction.forPublic(warning)).put("group", group));
      }
    }
    return warnings;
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
    List<MemberDetails> details = node.memberDetails();
    for (NodeStatus.MemberStatus member : node.status().members()) {
      all.put(List.of("behind", member.name()), lagMs(member, details));
    }
    all.put(TOTAL, 0L);
    TableView table = node.table();
    SessionJson json = SessionJson.on(node);
    table
        .counts()
        .forEach(
            (scope, records) -> {
              String kind = scope.kind().word();
              all.put(List.of(kind, scope.name()), (long) records);
              all.merge(TOTAL, (long) records, Long::sum);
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
              PlaceText.backend(new RecordView(row))),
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
    return place.has("service") ? PlaceText.of(new RecordView(place)) : "";
  }
}
