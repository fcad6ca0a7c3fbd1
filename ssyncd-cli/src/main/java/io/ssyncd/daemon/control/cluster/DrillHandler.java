package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import io.ssyncd.node.handover.HandoverReport;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;

/** Handles the {@code drill} request, which hands over to each standby and back. */
public final class DrillHandler implements ControlHandler {
  private final SyncNode node;
  private final Duration extraHandoverTime;

  public DrillHandler(SyncNode node, Duration extraHandoverTime) {
    this.extraHandoverTime = extraHandoverTime;
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, UnknownFarmException {
    Duration timeout = Duration.ofSeconds(PlannedHandover.timeoutSecondsOf(request));
    node.verifiedHandovers().requireIdle();
    if (ActiveActiveDrill.appliesTo(node.status())) {
      new ActiveActiveDrill(
              node, new PlannedHandover(node, extraHandoverTime, request), timeout, reply)
          .run();
      return;
    }
    HandoverReport report = node.verifiedHandovers().drill(timeout, reply::sendProgress);
    switch (report.outcome()) {
      case PASSED -> reply.sendResult(ExitCode.OK, addGaps(toJson(report), node));
      case FAILED -> reply.sendResult(ExitCode.DEGRADED, addGaps(toJson(report), node));
      case UNVERIFIABLE -> reply.sendError(ExitCode.CONFIGURATION, report.text());
      default -> reply.sendError(ExitCode.TRY_AGAIN, report.text());
    }
  }

  /** Adds what the probes, and therefore the drill, do not cover. */
  static ObjectNode addGaps(ObjectNode result, SyncNode node) {
    NodeStatus status = node.status();
    List<String> gaps = ClientPath.findGaps(status.warnings());
    (status.probes().isEmpty() ? List.of("No probes are configured.") : gaps)
        .forEach(result.putArray("notCovered")::add);
    return gaps.isEmpty()
        ? result
        : result.put("text", result.path("text").asText() + " " + ClientPath.describeGaps(gaps));
  }

  private static ObjectNode toJson(HandoverReport report) {
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("version", 1)
            .put("activeActive", false)
            .put("result", report.outcome().name().toLowerCase(Locale.ROOT))
            .put("text", report.text())
            .put("serving", report.serving());
    ArrayNode standbys = json.putArray("standbys");
    for (HandoverReport.Standby standby : report.standbys()) {
      Duration interruption = standby.interruption();
      standbys
          .addObject()
          .put("name", standby.member())
          .put("result", standby.outcome().name().toLowerCase(Locale.ROOT))
          .put("why", standby.cause().isEmpty() ? null : standby.cause())
          .put("probes", standby.probes())
          .put(
              "interruptionMs", interruption == null ? null : Long.valueOf(interruption.toMillis()))
          .put("sessionsComplete", standby.sessionsComplete())
          .putNull("lagMs");
    }
    return json;
  }
}
