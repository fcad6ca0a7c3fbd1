package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.RecordResponses.FindResponse;
import io.ssyncd.cli.response.RecordResponses.HistoryResponse;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.ctl.records.FindCommand;
import io.ssyncd.ctl.records.HistoryCommand;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.warning.ClusterWarning;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the human-readable output of ssyncdctl, which must fit in 80 columns even with the longest
 * names and largest numbers.
 */
class LayoutsTest {
  private static final Instant NOW = Instant.parse("2026-01-01T12:00:00Z");
  private static final String LONG =
      "balancer-of-the-northern-data-centre.example.org-" + "x".repeat(14);
  private static final String WIDE = "商店".repeat(30);
  private static final String EVIL = "shop\u001b[2J\u202e\n";
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private static ObjectNode healthyStatus(int members, int farms) {
    ObjectNode status = JSON.objectNode();
    status.put("version", 1).put("node", "lb1").put("role", "leader").put("state", "INGESTING");
    status.put("at", NOW.toString());
    status.put("stateSince", "2026-01-01T08:58:00.123Z").put("leader", "lb1");
    status.put("term", 3).put("epoch", 88).put("quorum", true).put("inSync", true);
    status.put("commitIndex", 912).put("appliedIndex", 912).put("digest", "9f00000000000000");
    ArrayNode all = status.putArray("members");
    for (int i = 1; i <= members; i++) {
      all.addObject()
          .put("name", "lb" + i)
          .put("address", "10.0.0." + i + ":7777")
          .put("witness", false)
          .put("voter", true)
          .put("role", i == 1 ? "leader" : "follower")
          .put("reachable", true)
          .put("appliedIndex", 912)
          .put("lagEntries", 0)
          .put("lagMs", 0)
          .put("clockOffsetMs", 0.4)
          .put("state", i == 1 ? "INGESTING" : "FOLLOWER");
    }
    ObjectNode sessions = status.putObject("sessions");
    ObjectNode http = sessions.putObject("http");
    sessions.putObject("recent");
    ArrayNode sinks = status.putArray("sinks");
    ArrayNode sources = status.putArray("sources");
    for (int i = 1; i <= farms; i++) {
      http.put("f" + i, 1000 * i);
      sink(sinks.addObject(), "f" + i);
      source(sources.addObject(), "f" + i);
    }
    status.putArray("warnings");
    status.putArray("failovers");
    return status;
  }

  private static void sink(ObjectNode sink, String farm) {
    sink.put("kind", "http").put("scope", farm).put("state", "VERIFIED");
    sink.put("stateSince", NOW.toString()).put("lastWrite", "2026-01-01T11:56:00Z");
    sink.putNull("lastError");
    sink.putArray("lastReport")
        .addObject()
        .put("kind", "http")
        .put("scope", farm)
        .put("applied", 1)
        .put("unchanged", 2)
        .put("removed", 3)
        .put("refused", 4)
        .put("mismatched", 5);
  }

  private static void source(ObjectNode source, String farm) {
    source.put("kind", "http").put("scope", farm).put("started", true);
    source.put("ingesting", true).put("connected", true).put("events", 12);
  }

  /** Returns a status document with the longest possible names and the largest possible numbers. */
  private static ObjectNode extremeStatus() {
    ObjectNode status = healthyStatus(25, 40);
    status.put("node", LONG).put("leader", LONG).put("inSync", false);
    status.put("term", Long.MAX_VALUE).put("epoch", Long.MAX_VALUE);
    status.put("appliedIndex", Long.MAX_VALUE);
    for (int i = 0; i < 25; i++) {
      ObjectNode member = (ObjectNode) status.path("members").get(i);
      member.put("name", i == 0 ? LONG : i + LONG).put("reachable", i % 2 == 0);
      member.put("address", "[2001:db8:1234:5678:9abc:def0:1234:5678]:65535");
      member.put("appliedIndex", Long.MAX_VALUE).put("lagEntries", Long.MAX_VALUE);
      member.put("lagMs", Long.MAX_VALUE).put("clockOffsetMs", 1e12);
    }
    String[] names = {LONG + LONG, WIDE, EVIL};
    for (String name : names) {
      ((ObjectNode) status.path("sessions").path("http")).put(name, 2_000_000_000L);
      ObjectNode sink = ((ArrayNode) status.path("sinks")).addObject();
      sink(sink, name);
      sink.put("lastError", "the socket of " + name + " cannot be reached ".repeat(5));
      ((ObjectNode) sink.path("lastReport").get(0)).put("applied", Long.MAX_VALUE);
      ObjectNode source = ((ArrayNode) status.path("sources")).addObject();
      source(source, name);
      source.put("events", Long.MAX_VALUE).put("connected", false);
    }
    ((ObjectNode) status.path("sessions").path("recent")).put("T".repeat(200), Long.MAX_VALUE);
    for (ClusterWarning code : ClusterWarning.values()) {
      ((ArrayNode) status.path("warnings"))
          .addObject()
          .put("code", code.code())
          .put("text", "something about " + EVIL + " is wrong, and it takes many words to say so");
    }
    status.putArray("awaited").add(LONG).add(WIDE).add(EVIL).add("lb4");
    status
        .putArray("probes")
        .addObject()
        .put("probe", EVIL)
        .put("member", WIDE)
        .put("state", "unchecked")
        .put("detail", EVIL + LONG);
    ObjectNode keepalived = status.putObject("keepalived");
    keepalived.put("vip", "here").put("track", 100).put("trackWhy", "written ".repeat(20));
    keepalived.putObject("instances").put("VI_" + LONG, "MASTER");
    status
        .putObject("materialise")
        .putArray("sinks")
        .addObject()
        .put("kind", "http")
        .put("scope", LONG)
        .put("lagEntries", Long.MAX_VALUE);
    return status;
  }

  private static String text(ObjectNode status, int exit) {
    return StatusText.format(
        ResponseJson.read(status, StatusResponse.class), exit, NOW, 10, /* verbose= */ false);
  }

  private static ObjectNode member(ObjectNode status, int index) {
    return (ObjectNode) status.path("members").get(index);
  }

  /**
   * Returns the status of a healthy cluster whose three members all report that they are ready to
   * take over.
   */
  private static ObjectNode readyStatus() {
    ObjectNode status = healthyStatus(3, 1);
    for (int i = 0; i < 3; i++) {
      member(status, i).putObject("readiness").put("state", "ready").putArray("subjects");
    }
    return status;
  }

  private static ObjectNode addReadinessProblem(
      ObjectNode status, int index, String subject, String impact) {
    ObjectNode readiness = member(status, index).withObject("readiness").put("state", "not-ready");
    return readiness
        .withArray("subjects")
        .addObject()
        .put("subject", subject)
        .put("impact", impact);
  }

  private static String headline(ObjectNode status, int exit) {
    return StatusHeadline.format(ResponseJson.read(status, StatusResponse.class), exit);
  }

  @Test
  void headlineSaysWhatTheProbesChecked() {
    assertThat(headline(probed("passing", "passing", "passing"), ExitCode.OK))
        .isEqualTo("HEALTHY: The sessions are in sync. All probes pass on all balancers.");
    assertThat(headline(probed("passing", "passing", "unchecked"), ExitCode.OK))
        .contains("not fully checked on lb3.");
    assertThat(headline(probed("unchecked", "unchecked", "unchecked"), ExitCode.OK))
        .endsWith("The path to clients is unchecked, because no probe is passing.");
    assertThat(headline(probed("failing", "failing", "failing"), ExitCode.DEGRADED))
        .startsWith("DEGRADED: The probe web fails on all balancers")
        .doesNotContain("Ready to take over");
    assertThat(headline(probed("passing", "failing", "passing"), ExitCode.DEGRADED))
        .startsWith("DEGRADED: Probes fail on lb2. Ready to take over: lb3.");
    assertThat(headline(probed("failing", "unchecked", "unchecked"), ExitCode.DEGRADED))
        .startsWith("DEGRADED: Probes fail on lb1.");
  }

  private static ObjectNode probed(String... states) {
    ObjectNode status = readyStatus();
    for (int i = 0; i < states.length; i++) {
      status
          .withArray("probes")
          .addObject()
          .put("probe", "web")
          .put("member", "lb" + (i + 1))
          .put("state", states[i]);
    }
    return status;
  }

  private static ObjectNode withReportedFault(String cause) {
    ObjectNode status = readyStatus();
    ObjectNode warning = status.putArray("warnings").addObject().put("code", "member-fault");
    warning.putObject("fields").put("member", "lb3").put("cause", cause);
    return status;
  }

  @Test
  void headlineNamesTheMemberThatReportsAFault() {
    assertThat(headline(withReportedFault("certificate-expires"), ExitCode.DEGRADED))
        .startsWith("DEGRADED: lb3 has warnings that need attention.");
  }

  @Test
  void headlineDoesNotBlameThePortWhileAWipedMemberWaits() {
    ObjectNode status = withReportedFault("not-a-member").put("quorum", false);
    member(status, 1).put("reachable", false);
    assertThat(headline(status, ExitCode.NO_QUORUM)).contains("cannot vote").doesNotContain("port");
  }

  @Test
  void healthyHeadlineMentionsSessionsAndProbesOnlyWhereTheyApply() {
    ObjectNode status = readyStatus();
    status.remove(List.of("sources", "sessions", "keepalived"));
    status.path("members").forEach(member -> ((ObjectNode) member).remove("holdsVip"));
    assertThat(headline(status, ExitCode.OK)).isEqualTo("HEALTHY: Replication works.");
    member(status, 1).put("holdsVip", true);
    assertThat(headline(status, ExitCode.OK)).contains("Replication works. The path to clients");
    status.putObject("sessions").putObject("http").put("shop", 1);
    assertThat(headline(status, ExitCode.OK)).contains("The sessions are in sync.");
  }

  @Test
  void healthyHeadlineSaysWhatIsNotChecked() {
    assertThat(headline(readyStatus(), ExitCode.OK))
        .isEqualTo(
            "HEALTHY: The sessions are in sync. The path to clients is unchecked, because no probes"
                + " are configured.");
    ObjectNode unchecked = readyStatus();
    unchecked.putArray("warnings").addObject().put("code", "haproxy-servers-unchecked");
    assertThat(headline(unchecked, ExitCode.OK)).contains("what is not checked");
    unchecked.putArray("warnings").addObject().put("code", "haproxy-hold-missing");
    assertThat(headline(unchecked, ExitCode.OK)).contains("A reload of HAProxy can move clients");
    assertThat(headline(healthyStatus(2, 0), ExitCode.OK)).contains("too small");
    ObjectNode planned = readyStatus();
    addReadinessProblem(planned, 1, "http f1", "state-lost").put("deliberate", true);
    assertThat(headline(planned, ExitCode.OK)).contains("known costs");
  }

  @Test
  void statusWarnsIfFailoverWouldBreakRequestsOrLoseStickiness() {
    ObjectNode status = readyStatus();
    addReadinessProblem(status, 1, "http f1", "state-lost");
    assertThat(headline(status, ExitCode.DEGRADED))
        .startsWith("DEGRADED: A failover to lb2 would move some clients")
        .contains("Ready to take over: lb3.");
    addReadinessProblem(status, 1, "nft", "outage");
    assertThat(headline(status, ExitCode.DEGRADED)).contains("lb2 would make client requests fail");
    addReadinessProblem(status, 1, "maintenance", "outage");
    member(status, 2).put("reachable", false);
    assertThat(headline(status, ExitCode.DEGRADED))
        .contains("lb2 is in maintenance mode", "lb3 is unreachable", "another failure")
        .doesNotContain("requests fail");
  }

  @Test
  void statusSuggestsLikelyCauseWhenQuorumIsLost() {
    ObjectNode status = readyStatus().put("quorum", false);
    assertThat(headline(status, ExitCode.NO_QUORUM))
        .startsWith("NO QUORUM: This member commits no changes.")
        .contains("cluster port");
    member(status, 1).put("reachable", false);
    member(status, 2).put("reachable", false);
    assertThat(headline(status, ExitCode.NO_QUORUM)).contains("Too few voters");
  }

  @Test
  void statusShowsVipHolderAndHidesExpectedVrrpFaultOnStandby() {
    ObjectNode status = readyStatus().put("node", "lb2");
    member(status, 0).put("holdsVip", true).put("lastContactMs", 2500);
    ObjectNode keepalived = status.putObject("keepalived").put("vip", "elsewhere");
    keepalived.put("track", -254).put("trackWhy", "another member leads");
    keepalived.putObject("instances").put("VI_1", "FAULT");
    assertThat(text(status, ExitCode.OK))
        .contains("VIP      on lb1")
        .containsPattern("lb1 +leader +ready +2 s ago")
        .doesNotContain("FAULT", "-254");
    keepalived.put("track", 0);
    assertThat(text(status, ExitCode.OK)).contains("FAULT for VI_1");
  }

  @Test
  void longAddressesAreNotCut() {
    String address = "[2001:db8:1234:5678:9abc:def0:1234:5678]:65535";
    assertThat(
            MembersText.format(ResponseJson.read(extremeStatus(), StatusResponse.class).members()))
        .contains(address);
    assertThat(text(extremeStatus(), ExitCode.DEGRADED)).contains(address);
  }

  @Test
  void topCommandShowsNftablesRecordTotalAndFirewallMarks() {
    ObjectNode top = healthyStatus(3, 0);
    top.putArray("feeds").addObject().put("kind", "nft").put("scope", "*").put("connected", true);
    top.putArray("scopes")
        .addObject()
        .put("kind", "nft")
        .put("scope", "ip a b")
        .put("records", 100);
    top.putArray("backends").addObject().put("scope", "ip a b").put("data", "0x200");
    assertThat(
            TopScreenFormatter.format(
                ResponseJson.read(top, TopResponse.class),
                ReplicationRates.betweenSamples(
                    ResponseJson.read(top, TopResponse.class),
                    ResponseJson.read(top, TopResponse.class)),
                24))
        .containsPattern("nft \\(all maps\\) +100 ")
        .contains(" MARK ");
  }

  private static void assertFits80Columns(String text) {
    assertThat(text.lines())
        .allSatisfy(
            line -> {
              assertThat(ColumnFormatter.displayWidth(line)).as(line).isLessThanOrEqualTo(80);
              assertThat(line.chars().noneMatch(Character::isISOControl)).as(line).isTrue();
            });
  }

  @Test
  void healthyStatusFitsOneScreenAndHidesRaftDetails() {
    String text = text(healthyStatus(3, 1), ExitCode.OK);

    assertThat(text)
        .startsWith("HEALTHY: ")
        .contains("Leader   lb1", "1 more member may fail")
        .containsPattern("http f1 +1000 OK")
        .doesNotContain("INGESTING", "VERIFIED", "FOLLOWER", "term", "epoch", "912", "SINK");
    assertThat(text.lines()).as("a terminal of 24 lines").hasSizeLessThanOrEqualTo(23);
    assertThat(
            StatusText.format(
                ResponseJson.read(healthyStatus(3, 1), StatusResponse.class),
                ExitCode.OK,
                NOW,
                10,
                /* verbose= */ true))
        .contains("INGESTING", "VERIFIED", "term 3, epoch 88", "index 912", "4 min ago");
    assertFits80Columns(text);
  }

  @Test
  void statusWarnsThatFailoverMayLoseWritesWhenDatasetsExist() {
    ObjectNode status = healthyStatus(3, 1);
    status.path("members").forEach(member -> ((ObjectNode) member).putObject("readiness"));
    assertThat(StatusHeadline.format(ResponseJson.read(status, StatusResponse.class), ExitCode.OK))
        .doesNotContain("datasets lose");

    status.putArray("data").addObject().put("name", "www");

    assertThat(StatusHeadline.format(ResponseJson.read(status, StatusResponse.class), ExitCode.OK))
        .contains("datasets lose");
  }

  @Test
  void statusNamesTheMemberThatBlocksAnUpgrade() {
    ObjectNode status = healthyStatus(3, 1);
    status.putArray("awaited").add("lb3");

    assertThat(text(status, ExitCode.OK)).contains("Upgrade  waiting for lb3;");
  }

  @Test
  void longestNamesAndLargestNumbersFitIn80Columns() {
    ObjectNode status = extremeStatus();

    assertFits80Columns(text(status, ExitCode.OK));
    assertFits80Columns(
        StatusText.format(
            ResponseJson.read(status, StatusResponse.class),
            ExitCode.DEGRADED,
            NOW,
            Integer.MAX_VALUE,
            /* verbose= */ true));
    assertFits80Columns(
        MembersText.format(ResponseJson.read(status, StatusResponse.class).members()));
    String some = text(status, ExitCode.OK);
    assertThat(some)
        .contains("and 15 more; see ssyncdctl members", "more; see ssyncdctl status --all");
    assertThat(some).as("trouble comes first").contains("NOT CONNECTED");
  }

  @Test
  void reportsQuorumAsSafeAtRiskOrLost() {
    ObjectNode three = healthyStatus(3, 0);
    ((ObjectNode) three.path("members").get(2)).put("reachable", false);
    three.put("inSync", false);
    assertThat(StatusSummary.describeQuorum(ResponseJson.read(three, StatusResponse.class)))
        .startsWith("AT RISK: 2 of 3");
    assertThat(
            StatusSummary.describeReplicaConsistency(
                ResponseJson.read(three, StatusResponse.class), ColumnFormatter::abbreviateName))
        .isEqualTo("NOT IN SYNC: cannot reach lb3");

    ((ObjectNode) three.path("members").get(1)).put("reachable", false);
    three.put("quorum", false).putNull("leader");
    assertThat(StatusSummary.describeQuorum(ResponseJson.read(three, StatusResponse.class)))
        .startsWith("LOST: 1 of 3");
    assertThat(
            StatusSummary.describeLeader(
                ResponseJson.read(three, StatusResponse.class), ColumnFormatter::abbreviateName))
        .startsWith("NONE");
    assertThat(
            StatusSummary.describeQuorum(
                ResponseJson.read(healthyStatus(2, 0), StatusResponse.class)))
        .startsWith("AT RISK");
    ObjectNode inMaintenance = healthyStatus(3, 0);
    for (String name : new String[] {"lb2", "lb3"}) {
      inMaintenance
          .withArray("warnings")
          .addObject()
          .put("code", "out-of-service")
          .putObject("fields")
          .put("member", name);
    }
    assertThat(StatusSummary.describeQuorum(ResponseJson.read(inMaintenance, StatusResponse.class)))
        .startsWith("AT RISK")
        .endsWith("2 in maintenance mode");
    assertThat(
            StatusSummary.describeQuorum(
                ResponseJson.read(healthyStatus(5, 0), StatusResponse.class)))
        .endsWith("; 2 more members may fail");
  }

  /** Regression test: a member that had been down for an hour was shown as 0 log entries behind. */
  @Test
  void omitsLagOfUnreachableMember() {
    ObjectNode status = healthyStatus(3, 0);
    ((ObjectNode) status.path("members").get(2)).put("reachable", false);

    assertThat(text(status, ExitCode.OK)).containsPattern("lb3 .* UNREACHABLE +- ");
    assertThat(MembersText.format(ResponseJson.read(status, StatusResponse.class).members()))
        .containsPattern("lb3 .* NO +912 +- +- ");
  }

  @Test
  void slightlyLaggingMemberIsNotReportedAsOutOfSync() {
    ObjectNode status = healthyStatus(3, 0).put("inSync", false);
    ((ObjectNode) status.path("members").get(1)).put("lagEntries", 2);

    assertThat(
            StatusSummary.describeReplicaConsistency(
                ResponseJson.read(status, StatusResponse.class), ColumnFormatter::abbreviateName))
        .contains("lb2")
        .doesNotContain("NOT IN SYNC");
  }

  @Test
  void warningIsFollowedByAdvice() {
    ObjectNode status = healthyStatus(2, 0);
    ((ArrayNode) status.path("warnings"))
        .addObject()
        .put("code", "two-nodes")
        .put("text", "two voters")
        .put("advice", "Add a witness: ssyncdctl member add NAME HOST:PORT --witness");

    assertThat(text(status, ExitCode.OK))
        .endsWith(
            "! two-nodes: two voters\n"
                + "  -> Add a witness: ssyncdctl member add NAME HOST:PORT --witness\n");
  }

  @Test
  void topCommandCountsTheBackendsThatTheDaemonOmitted() {
    ObjectNode json = healthyStatus(3, 0).put("moreBackends", 7);
    json.putArray("feeds");
    json.putArray("scopes");
    json.putArray("backends").addObject().put("scope", "ip a b").put("data", "0x200");
    TopResponse top = ResponseJson.read(json, TopResponse.class);

    assertThat(TopScreenFormatter.format(top, ReplicationRates.betweenSamples(top, top), 100))
        .contains("and 7 more");
  }

  @Test
  void topCommandOutputFitsTerminalWithExtremeValues() {
    ObjectNode top = extremeStatus();
    top.put("changes", Long.MAX_VALUE).put("moreBackends", 7);
    top.set("feeds", top.path("sources"));
    ArrayNode scopes = top.putArray("scopes");
    scopes.addObject().put("kind", "http").put("scope", LONG + LONG).put("records", Long.MAX_VALUE);
    scopes.addObject().put("kind", "http").put("scope", "f1").put("records", 5);
    ArrayNode backends = top.putArray("backends");
    for (int i = 0; i < 50; i++) {
      backends
          .addObject()
          .put("scope", WIDE)
          .put("listener", 4294967295L)
          .put("service", 4294967295L)
          .put("port", 65535)
          .put("serviceName", i % 2 == 0 ? WIDE : EVIL)
          .put("serviceHere", i % 3 != 0)
          .put("backend", 4294967295L)
          .put("backendPort", 65535)
          .put("address", "2001:db8:1234:5678:9abc:def0:1234:5678")
          .put("sessions", Long.MAX_VALUE);
    }
    for (int i = 0; i < 5; i++) {
      ((ArrayNode) top.path("failovers"))
          .addObject()
          .put("at", NOW.toString())
          .put("from", LONG)
          .put("to", LONG + i)
          .put("leaderlessMs", 310)
          .put("verifiedMs", 700)
          .put("ingestingMs", 820);
    }
    ReplicationRates rates =
        new ReplicationRates(Duration.ofSeconds(2), 1e12, 1e12, new HashMap<>());
    for (int lines : new int[] {24, 50, 1000}) {
      String text =
          TopScreenFormatter.format(ResponseJson.read(top, TopResponse.class), rates, lines);
      assertFits80Columns(text);
      assertThat(text).contains("LEADER CHANGES", "after 820 ms", "BACKEND");
      if (lines >= 30) {
        assertThat(text.lines()).hasSizeLessThanOrEqualTo(lines);
      }
    }
  }

  @Test
  void topCommandOutputForSmallClusterFitsIn24Lines() {
    ObjectNode top = healthyStatus(3, 2);
    top.set("feeds", top.path("sources"));
    top.putArray("scopes");
    top.putArray("backends")
        .addObject()
        .put("scope", "f1")
        .put("listener", 0)
        .put("service", 1)
        .put("port", 443)
        .put("serviceName", "web")
        .put("serviceHere", true)
        .put("backend", 0)
        .put("address", "10.1.1.1")
        .put("backendPort", 8080)
        .put("sessions", 500);
    ObjectNode later = top.deepCopy();
    later.put("at", NOW.plusSeconds(2).toString()).put("appliedIndex", 932);
    ((ObjectNode) later.path("feeds").get(0)).put("events", 32);
    ReplicationRates rates =
        ReplicationRates.betweenSamples(
            ResponseJson.read(top, TopResponse.class), ResponseJson.read(later, TopResponse.class));

    String text = TopScreenFormatter.format(ResponseJson.read(later, TopResponse.class), rates, 24);
    assertThat(text.lines()).hasSizeLessThanOrEqualTo(24);
    assertThat(text)
        .contains("10.0 log entries")
        .contains("http f1")
        .containsPattern("(?m)^f1 +443 +web +10.1.1.1:8080 +500$");
    assertThat(rates.eventsPerSecondByFarmOrTable().get("http f1")).isEqualTo(10.0);
  }

  @Test
  void logEntryRateIsZeroWhenAppliedIndexDecreases() {
    ObjectNode before = healthyStatus(1, 0);
    ObjectNode after =
        healthyStatus(1, 0).put("appliedIndex", 1).put("at", NOW.plusSeconds(1).toString());
    before.putArray("feeds");
    after.putArray("feeds");

    assertThat(
            ReplicationRates.betweenSamples(
                    ResponseJson.read(before, TopResponse.class),
                    ResponseJson.read(after, TopResponse.class))
                .logEntriesPerSecond())
        .isZero();
  }

  @Test
  void findOutputShowsBackendAndFitsIn80Columns() {
    ObjectNode found = JSON.objectNode();
    found.putObject("log").put("from", 100).put("to", 912);
    ObjectNode match = found.putArray("matches").addObject();
    match.put("kind", "http").put("scope", EVIL + LONG).put("listener", 0).put("service", 1);
    match.putNull("key").put("name", "0a1b2c3d").put("backend", 2).put("address", "10.1.1.3");
    match.put("lastAccessMs", 1_767_225_600_000L);
    match.putObject("since").put("index", 120).put("at", NOW.toString()).put("certain", false);
    match.putObject("latest").put("index", 130).put("at", NOW.toString());
    String text = FindCommand.formatMatches(ResponseJson.read(found, FindResponse.class));
    assertFits80Columns(text);
    assertThat(text.replaceAll("\\s+", " "))
        .contains(
            "session 0a1b2c3d (secret key hidden)", "listener #0, service #1", "backend 10.1.1.3,")
        .contains("at log index 120", "possibly before index 100", "updated at index 130");

    match.putObject("since").putNull("index").putNull("at").put("certain", true);
    assertThat(
            FindCommand.formatMatches(ResponseJson.read(found, FindResponse.class))
                .replaceAll("\\s+", " "))
        .contains("assigned before log index 100");
  }

  @Test
  void historyOutputFitsIn80Columns() {
    ObjectNode history = JSON.objectNode();
    history.putObject("log").put("from", 100).put("to", 912);
    ObjectNode record = history.putArray("records").addObject();
    record.put("kind", "recent").put("scope", "T".repeat(200)).put("address", "10.0.0.7");
    record.put("held", false).put("older", 3);
    ArrayNode changes = record.putArray("changes");
    ObjectNode put =
        changes.addObject().put("index", 120).put("at", NOW.toString()).put("op", "put");
    put.put("ttl", 64).put("lastSeenMs", 1_767_225_600_000L);
    put.putArray("stampsMs").add(1_767_225_600_000L);
    changes.addObject().put("index", 130).put("at", NOW.toString()).put("op", "clear");
    String text = HistoryCommand.formatHistory(ResponseJson.read(history, HistoryResponse.class));

    assertThat(text).contains("index 100 to 912", "3 older", "no longer exists");
    assertFits80Columns(text);
  }

  @Test
  void sessionTextShowsServiceNameAndBackendAddress() {
    ObjectNode session = JSON.objectNode().put("kind", "http").put("scope", "shop");
    session.put("listener", 0).put("service", 1).put("port", 443).put("serviceName", "web");
    session.put("serviceHere", true).put("key", "abc").put("backend", 0);
    session.put("address", "10.0.0.11").put("backendPort", 8080).put("backendHere", true);
    assertThat(RecordText.describeLocationAndKey(new RecordView(session)))
        .isEqualTo("http shop, port 443, service web, key abc");
    assertThat(RecordText.describeValue(new RecordView(session)))
        .startsWith("backend 10.0.0.11:8080, last used ");

    session.putNull("serviceName").put("address", "2001:db8::1");
    assertThat(RecordText.describeLocationAndKey(new RecordView(session)))
        .contains("port 443, service #1, ");
    assertThat(RecordText.describeValue(new RecordView(session)))
        .startsWith("backend [2001:db8::1]:8080, ");

    session.putNull("backendPort").put("backendHere", false);
    assertThat(RecordText.describeValue(new RecordView(session)))
        .startsWith("backend 2001:db8::1 (not on this host), ");

    session.put("service", 195948557).put("serviceHere", false);
    assertThat(RecordText.describeLocationAndKey(new RecordView(session)))
        .contains("port 443, service #195948557 (not on this host), ");
  }
}
