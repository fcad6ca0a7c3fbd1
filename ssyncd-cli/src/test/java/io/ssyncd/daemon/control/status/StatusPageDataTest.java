package io.ssyncd.daemon.control.status;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.DigestReport;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.AddressStatus;
import io.ssyncd.node.NodeStatus.FeedStatus;
import io.ssyncd.node.NodeStatus.MemberDetails;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.NodeStatus.SinkStatus;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests the data of the status page, which is served without authentication. */
class StatusPageDataTest {
  private static final Instant AT = Instant.ofEpochSecond(1_795_230_000);

  /**
   * A client IP address that the tests put into example records and error messages. The status page
   * must never show it.
   */
  private static final String CLIENT = "198.51.100.7";

  private static NodeStatus status(SortedMap<Scope, Integer> sessions, Warning... warnings) {
    ScopeReport report =
        new ScopeReport.Tally(Scope.farm("shop"))
            .refused(Reason.UNKNOWN_SERVICE, 2, CLIENT)
            .report();
    SinkStatus sink = new SinkStatus("PARTIAL", AT, AT, List.of(report), CLIENT + " failed", 5, 1);
    return new NodeStatus(
        "lb1",
        "leader",
        NodeState.INGESTING,
        AT,
        "lb1",
        3,
        4,
        true,
        true,
        10,
        10,
        "0123456789abcdef",
        new DigestReport(0, null, List.of(), List.of()),
        List.of(
            new MemberStatus(
                "lb1", "a:1", false, true, "leader", true, 10L, 0L, 0L, 0.0, 0.0, null, null, null,
                null, "1.3.0", 5)),
        new AddressStatus(null, null, "unwatched", new TreeMap<>(), 0, 0, 0, null, null),
        sessions,
        List.of(new FeedStatus(Feed.farm("shop"), true, true, true, 0, 0, List.of(), sink)),
        List.of(),
        List.of(warnings),
        List.of(),
        List.of(),
        5);
  }

  private static ObjectNode page(NodeStatus status) {
    return StatusPageData.toJsonForPublicStatusPage(status, List.of());
  }

  @Test
  void publicPageShowsHealthButOmitsSensitiveData() {
    ObjectNode overview =
        page(status(new TreeMap<>(), new Warning("pound-unreachable", "no socket")));

    assertThat(overview.path("health").asText()).isEqualTo("degraded");
    JsonNode warning = overview.path("warnings").path(0);
    assertThat(warning.path("code").asText()).isEqualTo("pound-unreachable");
    assertThat(warning.path("text").asText()).isEqualTo("no socket");
    assertThat(warning.path("severity").asText()).isEqualTo("degraded");
    assertThat(warning.path("advice").asText()).contains("http.socket-dir");
    assertThat(overview.toString()).doesNotContain("0123456789abcdef", CLIENT);
  }

  @Test
  void hidesDetailsOfSecurityWarnings() {
    ObjectNode overview =
        page(
            status(
                new TreeMap<>(),
                new Warning("others-can-change", "chmod go-w /srv/hook"),
                new Warning("key-readable", "chmod 600 /srv/lb1.key"),
                new Warning("control-open", "control.mode 0666")));

    assertThat(overview.path("warnings")).hasSize(3);
    assertThat(overview.toString()).doesNotContain("/srv/", "0666");
  }

  @Test
  void preservedDatasetCopyDoesNotDegradeHealth() {
    assertThat(
            StatusHandlers.exitCode(
                status(new TreeMap<>(), new Warning("data-aside", "www.lost-3"))))
        .isEqualTo(ExitCode.OK);
    assertThat(StatusHandlers.exitCode(status(new TreeMap<>(), new Warning("data-behind", "lb2"))))
        .isEqualTo(ExitCode.DEGRADED);
  }

  @Test
  void redactsTextOfSensitiveOrUnknownWarningTypes() {
    Map<String, String> fields = Map.of("member", "lb1", "subject", "nft", "example", CLIENT);
    for (String code : List.of("nft-type-differs", "sink-failed", "code-of-a-plug-in")) {
      for (String text : List.of(CLIENT + " was refused", CLIENT + ": refused", "map: " + CLIENT)) {
        ObjectNode overview = page(status(new TreeMap<>(), new Warning(code, text, fields)));

        assertThat(overview.toString()).as(code).doesNotContain(CLIENT);
        assertThat(overview.at("/warnings/0/text").asText()).contains("(lb1, nft)");
        assertThat(overview.path("health").asText()).isEqualTo("degraded");
      }
    }
  }

  @Test
  void listsRootCauseFirstAmongRelatedWarnings() {
    Map<String, String> nft = Map.of("member", "lb1", "subject", "nft");
    ObjectNode overview =
        page(
            status(
                new TreeMap<>(),
                new Warning("sink-partial", "", nft),
                new Warning("two-nodes", ""),
                new Warning("nft-map-missing", "", nft)));

    assertThat(overview.path("warnings"))
        .extracting(warning -> warning.path("group") + " " + warning.path("code").asText())
        .containsExactly("0 two-nodes", "1 nft-map-missing", "1 sink-partial");
  }

  @Test
  void listsOnlyLargestTablesWhenThereAreTooMany() {
    SortedMap<Scope, Integer> sessions = new TreeMap<>();
    for (int i = 1; i <= StatusPageData.MAX_SCOPES + 3; i++) {
      sessions.put(Scope.table("t" + i), i);
    }

    ObjectNode overview = page(status(sessions));

    assertThat(overview.path("moreScopes").asInt()).isEqualTo(3);
    assertThat(overview.path("scopes")).hasSize(StatusPageData.MAX_SCOPES);
    assertThat(overview.path("scopes").path(0).path("records").asInt())
        .isEqualTo(StatusPageData.MAX_SCOPES + 3);
  }

  @Test
  void recordTotalsIncludeTablesOmittedFromStatusPage() {
    SortedMap<Scope, Integer> records = new TreeMap<>();
    records.put(Scope.farm("shop"), 30);
    records.put(new Scope(Kind.NFT, "inet shop clients4"), 60);
    records.put(new Scope(Kind.NFT, "inet shop clients6"), 40);
    records.put(new Scope(Kind.CUSTOM, "flags"), 7);
    for (int i = 0; i < StatusPageData.MAX_SCOPES; i++) {
      records.put(Scope.table("t" + i), 1);
    }

    assertThat(page(status(records)).path("records").properties())
        .extracting(kind -> kind.getKey() + " " + kind.getValue())
        .containsExactlyInAnyOrder(
            "http 30", "nft 100", "custom 7", "recent " + StatusPageData.MAX_SCOPES);
  }

  @Test
  void memberDetailsShowVipLastContactVersionAndUptime() {
    ObjectNode overview =
        StatusPageData.toJsonForPublicStatusPage(
            status(new TreeMap<>()),
            List.of(
                new MemberDetails("lb0", false, null, null),
                new MemberDetails("lb1", true, Duration.ofMillis(20), Duration.ofSeconds(5))));

    JsonNode member = overview.at("/members/0");
    assertThat(member.path("holdsVip").asBoolean()).isTrue();
    assertThat(member.path("lastContactMs").asLong()).isEqualTo(20);
    assertThat(member.path("release").asText()).isEqualTo("1.3.0");
    assertThat(member.path("uptimeMs").asLong()).isEqualTo(5_000);
  }

  @Test
  void memberDetailsAreNullWhenUnknown() {
    ObjectNode overview =
        StatusPageData.toJsonForPublicStatusPage(status(new TreeMap<>()), List.of());

    assertThat(List.of("lastContactMs", "uptimeMs"))
        .allMatch(field -> overview.at("/members/0/" + field).isNull());
  }

  @Test
  void lagOfUnreachableMemberGrowsWithTimeSinceLastContact() {
    List<MemberDetails> away =
        List.of(new MemberDetails("lb3", false, Duration.ofMinutes(3), null));

    assertThat(StatusPageData.lagMs(lb3(false, 31_000L), away)).isEqualTo(180_000);
    assertThat(StatusPageData.lagMs(lb3(true, 40L), away)).isEqualTo(40);
    assertThat(StatusPageData.lagMs(lb3(false, null), List.of())).isEqualTo(-1);
  }

  private static MemberStatus lb3(boolean reachable, @Nullable Long lagMs) {
    return new MemberStatus(
        "lb3", "c:1", false, true, null, reachable, null, null, lagMs, null, null, null, null, null,
        null, null, null);
  }
}
