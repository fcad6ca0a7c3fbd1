package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.response.DrillResponse;
import io.ssyncd.cli.response.DrillResponse.StandbyResult;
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
import java.util.Optional;
import org.jspecify.annotations.Nullable;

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
      case PASSED -> reply.sendResult(ExitCode.OK, toResponse(report));
      case FAILED -> reply.sendResult(ExitCode.DEGRADED, toResponse(report));
      case UNVERIFIABLE -> reply.sendError(ExitCode.CONFIGURATION, report.text());
      default -> reply.sendError(ExitCode.TRY_AGAIN, report.text());
    }
  }

  private DrillResponse toResponse(HandoverReport report) {
    return toResponse(
        node.status(),
        /* activeActive= */ false,
        report.outcome().name().toLowerCase(Locale.ROOT),
        report.text(),
        report.serving(),
        report.standbys().stream().map(StandbyResult::of).toList());
  }

  /** Adds what the probes, and therefore the drill, do not cover. */
  static DrillResponse toResponse(
      NodeStatus status,
      boolean activeActive,
      String result,
      String text,
      @Nullable String serving,
      List<StandbyResult> standbys) {
    List<String> gaps = ClientPath.findGaps(status.warnings());
    return new DrillResponse(
        1,
        activeActive,
        result,
        gaps.isEmpty() ? text : text + " " + ClientPath.describeGaps(gaps),
        Optional.ofNullable(serving),
        standbys,
        status.probes().isEmpty() ? List.of("No probes are configured.") : gaps);
  }
}
