package io.ssyncd.daemon.control.json;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.WarningsJson;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.FeedStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Kind;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** Builds version 1 of the output of {@code status -o json}. Scripts depend on this format. */
public final class StatusJson {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private StatusJson() {}

  public static ObjectNode toJson(NodeStatus status) {
    ObjectNode node = JSON.objectNode();
    node.put("version", 1);
    node.put("node", status.node());
    node.put("role", status.role());
    node.put("state", status.state().name());
    node.put("stateSince", status.stateSince().toString());
    node.put("leader", status.leader());
    node.put("term", status.term());
    node.put("epoch", status.epoch());
    node.put("quorum", status.quorum());
    node.put("inSync", status.inSync());
    node.put("commitIndex", status.commitIndex());
    node.put("appliedIndex", status.appliedIndex());
    node.put("digest", status.digest());
    ArrayNode members = node.putArray("members");
    status.members().forEach(member -> members.add(memberJson(member)));
    node.set("keepalived", vipStatusToJson(status.address()));
    node.putObject("leadership")
        .put("rule", status.address().rule())
        .put("why", status.address().ruleWhy());
    ObjectNode sessions = node.putObject("sessions");
    alwaysReportedRecordKinds().forEach(sessions::putObject);
    status
        .sessions()
        .forEach(
            (scope, count) -> sessions.withObject(scope.kind().word()).put(scope.name(), count));
    ArrayNode sinks = node.putArray("sinks");
    ArrayNode sources = node.putArray("sources");
    for (FeedStatus feed : status.feeds()) {
      sinks.add(localWriteStatusToJson(feed));
      sources.add(ingestStatusToJson(feed));
    }
    ArrayNode queues = node.putArray("queues");
    for (NodeStatus.QueueStatus queue : status.queues()) {
      queues
          .addObject()
          .put("name", queue.name())
          .put("depth", queue.depth())
          .put("bound", queue.bound())
          .put("overflows", queue.overflows());
    }
    node.set("warnings", WarningsJson.encode(status.warnings()));
    ArrayNode awaited = node.putArray("awaited");
    status.awaited().forEach(awaited::add);
    ArrayNode probes = node.putArray("probes");
    for (NodeStatus.ProbeStatus probe : status.probes()) {
      probes
          .addObject()
          .put("probe", probe.probe())
          .put("member", probe.member())
          .put("state", probe.state().jsonName())
          .put("detail", probe.detail())
          .put("certificateExpiry", Objects.toString(probe.certificateExpiry(), null));
    }
    node.put("clientPath", ClientPath.of(new StatusResponse(node)).state());
    return node;
  }

  /**
   * Returns the record kinds that the JSON output lists even when they have no records. Scripts
   * rely on these keys.
   */
  public static List<String> alwaysReportedRecordKinds() {
    return Arrays.stream(Kind.values()).filter(Kind::isReadByAll).map(Kind::word).toList();
  }

  /**
   * Returns the exit code of {@code ssyncdctl status} and {@code health}. The code depends on
   * whether a quorum exists and on the warnings that this member reports. The code reflects the
   * whole cluster, because this member also warns about other members that are unreachable, lagging
   * or not ready.
   */
  public static int exitCode(NodeStatus status) {
    if (!status.quorum()) {
      return ExitCode.NO_QUORUM;
    }
    boolean warned =
        status.warnings().stream()
            .anyMatch(w -> WarningCatalogue.severityOf(w).makesMemberUnhealthy());
    return warned ? ExitCode.DEGRADED : ExitCode.OK;
  }

  /** Returns the output of {@code members -o json}, which is the member list of the status. */
  public static ObjectNode memberListJson(NodeStatus status) {
    ObjectNode node = JSON.objectNode();
    node.put("version", 1);
    ArrayNode members = node.putArray("members");
    status.members().forEach(member -> members.add(memberJson(member)));
    return node;
  }

  public static ObjectNode memberJson(MemberStatus member) {
    ObjectNode node = JSON.objectNode();
    node.put("name", member.name());
    node.put("address", member.address());
    node.put("witness", member.witness());
    node.put("voter", member.voter());
    node.put("role", member.role());
    node.put("reachable", member.reachable());
    node.put("appliedIndex", member.appliedIndex());
    node.put("lagEntries", member.lagEntries());
    node.put("lagMs", member.lagMs());
    node.put("clockOffsetMs", member.clockOffsetMs());
    node.put("clockErrorMs", member.clockErrorMs());
    node.put("state", member.state() == null ? null : member.state().name());
    node.put("lastServed", member.lastServed() == null ? null : member.lastServed().toString());
    NodeStatus.BalancerStatus balancer = member.balancer();
    if (balancer == null) {
      node.putNull("balancer");
    } else {
      node.putObject("balancer")
          .put("serving", balancer.withdrawalReason() == null)
          .put("why", balancer.withdrawalReason())
          .put("lagMs", balancer.lagMs());
    }
    MemberReadiness readiness = member.readiness();
    node.set("readiness", readiness == null ? JSON.nullNode() : ReadinessJson.toJson(readiness));
    return node;
  }

  private static ObjectNode vipStatusToJson(NodeStatus.AddressStatus vipStatus) {
    ObjectNode node = JSON.objectNode();
    node.put("track", vipStatus.track());
    node.put("trackWhy", vipStatus.trackWhy());
    node.put("vip", vipStatus.vip());
    node.put("moves", vipStatus.moves());
    ObjectNode instances = node.putObject("instances");
    vipStatus.instances().forEach(instances::put);
    return node;
  }

  private static ObjectNode localWriteStatusToJson(FeedStatus feed) {
    ObjectNode node = JSON.objectNode();
    node.put("kind", feed.feed().kind().word());
    node.put("scope", feed.feed().name());
    NodeStatus.SinkStatus sink = feed.sink();
    node.put("state", sink.state());
    node.put("stateSince", sink.since().toString());
    node.put("lastWrite", sink.lastWrite() == null ? null : sink.lastWrite().toString());
    node.put("lastError", sink.lastError());
    node.put("writes", sink.writes());
    node.put("failures", sink.failures());
    ArrayNode reports = node.putArray("lastReport");
    sink.lastReports()
        .forEach(
            report -> reports.add(ResponseJson.write(WriteResponse.WriteReportView.of(report))));
    return node;
  }

  private static ObjectNode ingestStatusToJson(FeedStatus status) {
    ObjectNode node = JSON.objectNode();
    node.put("kind", status.feed().kind().word());
    node.put("scope", status.feed().name());
    node.put("started", status.started());
    node.put("ingesting", status.ingesting());
    node.put("connected", status.connected());
    node.put("events", status.events());
    node.put("malformed", status.malformed());
    node.put("notAdopted", status.notAdopted());
    ObjectNode metrics = node.putObject("figures");
    status.figures().forEach(metric -> metrics.put(metric.name(), metric.value()));
    return node;
  }
}
