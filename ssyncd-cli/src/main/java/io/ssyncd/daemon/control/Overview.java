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
 * Supplies the data for the web status page, which anyone with access to the metrics port can read.
 * The data therefore contains no client addresses or session keys, and security warnings omit their
 * details.
 */
public final class Overview {
  /** The maximum number of farms, tables and maps listed. Those with the most records are kept. */
  static final int MAX_SCOPES = 200;

  /** The key of the chart metric that counts the records of all kinds. */
  private static final List<String> TOTAL = List.of("total");

  /** The health labels, indexed by the exit code of {@code ssyncdctl status}. */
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

  /**
   * After counting sessions per backend, the next count waits this many times as long as the count
   * took. This limits counting to about 1% of one CPU.
   */
  private static final int COUNTING_SHARE = 100;

  private final SyncNode node;
  private final Map<String, Supplier<JsonNode>> more;
  private final BackendCounts backends;
  private BackendCounts.Counts counted = new BackendCounts.Counts(List.of(), 0);
  private long countAgainNanos = System.nanoTime();

  /**
   * Creates the data source for a running member.
   *
   * @param more additional sections keyed by JSON field name; they must contain no sensitive data
   */
  public Overview(SyncNode node, Map<String, Supplier<JsonNode>> more) {
    this.node = node;
    this.more = more;
    this.backends = new BackendCounts(node::table, () -> SessionJson.on(node));
  }

  /** Returns the current cluster status as JSON for the status page. */
  public ObjectNode now() {
    ObjectNode document = of(node.status());
    addDetails(document, node.memberDetails());
    document.put("cluster", node.cluster());
    document.set("materialise", FollowedJson.of(node.followed()));
    document.set("failovers", FailoversJson.of(node.leaderChanges()));
    more.forEach((field, part) -> document.set(field, part.get()));
    return document;
  }

  /**
   * Returns the part of the status page's JSON that can be derived from the member status alone.
   */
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

  /**
   * Adds VIP ownership, last contact time, release and uptime to each member in the JSON document.
   */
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

  /**
   * Returns a member's details, or empty details if the member was removed after the status was
   * read.
   */
  private static MemberDetails detailsOf(String name, List<MemberDetails> details) {
    return details.stream()
        .filter(each -> each.name().equals(name))
        .findFirst()
        .orElseGet(() -> new MemberDetails(name, /* holdsVip= */ false, null, null, null));
  }

  private static @Nullable Long millis(@Nullable Duration time) {
    return time == null ? null : time.toMillis();
  }

  /**
   * Counts the records of each kind, including farms and tables that the {@link #MAX_SCOPES} limit
   * omits from the list.
   */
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
   * Returns a member's replication lag for the chart, or -1 if unknown. The measured lag stops
   * growing after about 30 s, so an unreachable member's time since last contact is used if larger.
   */
  static long lagMs(NodeStatus.MemberStatus member, List<MemberDetails> details) {
    Long lag = member.lagMs();
    Duration away =
        member.reachable() ? null : detailsOf(member.name(), details).sinceLastContact();
    return Math.max(lag == null ? -1 : lag, away == null ? -1 : away.toMillis());
  }

  /**
   * Returns the redacted warnings. Related warnings share a {@code group} number, and the root
   * cause comes first in each group.
   */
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
   * Returns the current values of the status page's time series.
   *
   * <p>Record counts are keyed by a prefix of the path [kind, farm or table, service, backend].
   * With millions of records, backend counts may be a minute old. Each member's lag in milliseconds
   * is keyed by ["behind", member name], and is -1 if unknown.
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
