package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.SessionLocationText;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.LeaderChangeView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.TopResponse.RecordCountPerBackend;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.daemon.control.api.PrivateText;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberDetails;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.WarningGroups;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Supplies the data for the web status page, which anyone with access to the metrics port can read.
 * The data therefore contains no client addresses or session keys, and security warnings omit their
 * details.
 */
public final class StatusPageData {
  /**
   * The maximum number of farms, tables and maps on the status page. Those with the most records
   * are listed.
   */
  static final int MAX_SCOPES = 200;

  /** Identifies the chart series on the status page that shows the total number of records. */
  private static final List<String> TOTAL = List.of("total");

  /** The health labels, indexed by the exit code of {@code ssyncdctl status}. */
  private static final List<String> HEALTH = List.of("healthy", "degraded", "no-quorum");

  private static final Set<String> PUBLIC_STATUS_FIELDS =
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
   * Limits counting to about 1% of one CPU. The pause matters only where {@link
   * TableView#countsByTarget} has no current counts.
   */
  private static final Pacer RECOUNT_PACER = new Pacer(100, Duration.ZERO);

  private final SyncNode node;
  private final Supplier<ServiceSummaries> services;
  private final BackendSessionCounter backends;
  private List<RecordCountPerBackend> counted = List.of();
  private long countAgainNanos = System.nanoTime();

  public StatusPageData(SyncNode node, Supplier<ServiceSummaries> services) {
    this.node = node;
    this.services = services;
    this.backends = new BackendSessionCounter(node::table, () -> RecordJsonConverter.forNode(node));
  }

  public ObjectNode currentStatus() {
    ObjectNode document = toJsonForPublicStatusPage(node.status(), node.memberDetails());
    document.put("cluster", node.cluster());
    document.set("materialise", ResponseJson.write(StatusResponse.StandbySync.of(node.followed())));
    document.set(
        "failovers",
        ResponseJson.writeValue(node.leaderChanges().stream().map(LeaderChangeView::of).toList()));
    document.setAll(ResponseJson.write(services.get()));
    return PrivateText.strip(document);
  }

  /**
   * Converts a member's status to JSON for the public web status page. Only fields that are safe to
   * publish are included.
   */
  static ObjectNode toJsonForPublicStatusPage(NodeStatus status, List<MemberDetails> details) {
    StatusResponse all =
        StatusHandlers.toResponse(
            status, "", MemberView.listOf(status), ResponseJson.empty(StatusResponse.Extras.class));
    ObjectNode document = ResponseJson.write(all).retain(PUBLIC_STATUS_FIELDS);
    document.set("members", ResponseJson.writeValue(MemberView.listOf(status, details)));
    document.put("at", Instant.now().toString());
    document.put("health", HEALTH.get(StatusHandlers.exitCode(status)));
    ClientPath path = ClientPath.of(all);
    document.put("clientPath", path.state()).put("clientPathText", path.text());
    document.put("hasClientPath", all.hasClientPath());
    if (!all.awaited().isEmpty()) {
      document.put(
          "upgrade", StatusSummary.describeMembersAwaitingUpgrade(all, TerminalEscaper::escape));
    }
    document.set("warnings", redactedWarningsToJson(status));
    document.set("feeds", farmAndTableStatusesToJson(status));
    document.set("records", recordCountsByKind(status));
    document.set("scopes", largestFarmsAndTablesToJson(status));
    document.put("moreScopes", Math.max(0, status.sessions().size() - MAX_SCOPES));
    return document;
  }

  /**
   * Returns the total record count of each record kind. The totals cover all farms, tables and
   * maps, even those that the status page does not list because of {@link #MAX_SCOPES}.
   */
  private static ObjectNode recordCountsByKind(NodeStatus status) {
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
   * Returns a member's replication lag in milliseconds, or -1 if the lag is unknown.
   *
   * <p>The measured lag is capped at about 30 s, which understates a long outage. For an
   * unreachable member, the result is therefore the measured lag or the time since the last
   * contact, whichever is longer.
   */
  static long lagMs(NodeStatus.MemberStatus member, List<MemberDetails> details) {
    Long lag = member.lagMs();
    long sinceLastContact =
        member.reachable()
            ? -1
            : MemberView.Details.find(member.name(), details).lastContactMs().orElse(-1L);
    return Math.max(lag == null ? -1 : lag, sinceLastContact);
  }

  /**
   * Returns the member's warnings as JSON, with sensitive details removed. Warnings with a common
   * cause share the same number in their {@code group} field. Within a group, the warning about the
   * root cause comes first.
   */
  private static ArrayNode redactedWarningsToJson(NodeStatus status) {
    ArrayNode warnings = JsonNodeFactory.instance.arrayNode();
    List<List<Warning>> groups = WarningGroups.groupByCause(status.warnings());
    for (int group = 0; group < groups.size(); group++) {
      for (Warning warning : groups.get(group)) {
        warnings.add(
            ResponseJson.write(WarningView.of(ClientDataRedactor.redactForStatusPage(warning)))
                .put("group", group));
      }
    }
    return warnings;
  }

  private static ArrayNode farmAndTableStatusesToJson(NodeStatus status) {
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

  private static JsonNode largestFarmsAndTablesToJson(NodeStatus status) {
    return ResponseJson.writeValue(
        FarmOrTableRecordCount.listOf(status.sessions()).stream()
            .sorted(Comparator.comparingLong(FarmOrTableRecordCount::records).reversed())
            .limit(MAX_SCOPES)
            .toList());
  }

  /**
   * Returns the current value of each time series in the status page's charts. Each map key is a
   * list that identifies one series:
   *
   * <ul>
   *   <li>[record kind, farm or table, service, backend] gives a record count. With millions of
   *       custom records, this count may be a minute old.
   *   <li>A prefix of that list gives a subtotal.
   *   <li>["behind", member name] gives the member's replication lag in milliseconds, or -1 if the
   *       lag is unknown.
   * </ul>
   */
  public Map<List<String>, Long> currentChartValues() {
    Map<List<String>, Long> all = new HashMap<>();
    List<MemberDetails> details = node.memberDetails();
    for (NodeStatus.MemberStatus member : node.status().members()) {
      all.put(List.of("behind", member.name()), lagMs(member, details));
    }
    all.put(TOTAL, 0L);
    TableView table = node.table();
    RecordJsonConverter json = RecordJsonConverter.forNode(node);
    for (Map.Entry<Scope, Integer> each : table.counts().entrySet()) {
      Scope scope = each.getKey();
      long records = each.getValue();
      String kind = scope.kind().word();
      all.put(List.of(kind, scope.name()), records);
      all.merge(TOTAL, records, Long::sum);
      if (scope.kind().isProxy()) {
        for (Map.Entry<SessionRecord, Integer> target : table.countsByTarget(scope).entrySet()) {
          String service =
              serviceLabel(new RecordView(json.poundServiceToJson(target.getKey().key())));
          all.merge(List.of(kind, scope.name(), service), (long) target.getValue(), Long::sum);
        }
      }
    }
    for (RecordCountPerBackend row : cachedSessionCountsPerBackend()) {
      RecordView location = row.location();
      all.merge(
          List.of(
              location.kind(),
              location.scope(),
              serviceLabel(location),
              SessionLocationText.backendLabel(location)),
          row.sessions(),
          Long::sum);
    }
    return all;
  }

  private synchronized List<RecordCountPerBackend> cachedSessionCountsPerBackend() {
    long begin = System.nanoTime();
    if (begin - countAgainNanos >= 0) {
      counted = backends.currentCounts().rows();
      long end = System.nanoTime();
      countAgainNanos = end + RECOUNT_PACER.pauseNanos(end - begin);
    }
    return counted;
  }

  private static String serviceLabel(RecordView location) {
    return location.hasService() ? SessionLocationText.describeListenerAndService(location) : "";
  }
}
