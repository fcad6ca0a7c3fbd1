package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.response.DrillResponse;
import io.ssyncd.cli.response.DrillResponse.StandbyResult;
import io.ssyncd.cli.response.HandoverResponses.DrainResponse;
import io.ssyncd.cli.response.HandoverResponses.MaintenanceResponse;
import io.ssyncd.cli.response.HandoverResponses.QuitResponse;
import io.ssyncd.cli.response.HandoverResponses.SwitchResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the requests that move leadership or stop the daemon. */
public final class HandoverHandlers {
  private static final Logger log = LoggerFactory.getLogger(HandoverHandlers.class);
  private final SyncNode node;
  private final Duration extraHandoverTime;
  private final Runnable quit;

  /**
   * @param quit starts the daemon's shutdown without blocking
   */
  public HandoverHandlers(SyncNode node, Duration extraHandoverTime, Runnable quit) {
    this.node = node;
    this.extraHandoverTime = extraHandoverTime;
    this.quit = quit;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "switch", this::handleSwitch,
        "drain", this::handleDrain,
        "drill", this::handleDrill,
        "maintenance", this::handleMaintenance,
        "quit", (request, reply) -> handleQuit(reply));
  }

  /** Handles {@code switch}, which transfers leadership to this member or away from this member. */
  private void handleSwitch(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    PlannedHandover handOver = new PlannedHandover(node, extraHandoverTime, request);
    handOver.requireIdleUnlessForced();
    NodeStatus status = node.status();
    boolean isLeader = status.role().equals("leader");
    String to = request.path("to").asText();
    switch (to) {
      case "master" -> {
        if (isLeader) {
          handOver.keepLeadership(status, reply);
        } else {
          handOver.transferLeadership(status.node(), /* retry= */ true, reply);
        }
      }
      case "backup" -> {
        if (isLeader) {
          handOver.transferLeadership(null, /* retry= */ true, reply);
        }
      }
      default ->
          throw new IllegalArgumentException("specify the role to switch to: master or backup");
    }
    reply.sendResult(
        ExitCode.OK,
        new SwitchResponse(
            Optional.ofNullable(handOver.reasonSuccessorWasNotReady()),
            handOver.wasVerified(),
            Optional.ofNullable(handOver.uncheckedNotice())));
  }

  /**
   * Handles the {@code drain} request: transfers leadership, waits until another member serves, and
   * stops the daemon. Unless forced, the daemon keeps running if no member takes over in time or if
   * stopping would break the quorum.
   */
  private void handleDrain(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    boolean force = request.path("force").asBoolean();
    PlannedHandover handOver = new PlannedHandover(node, extraHandoverTime, request);
    Optional<String> obstacle = explainWhyUnsafeToStop(node.status());
    if (obstacle.isPresent() && !force) {
      throw new LogUnavailableException(obstacle.get());
    }
    String successor = null;
    if (obstacle.isEmpty()) {
      try {
        successor = handOver.handOverAndAwaitSuccessor(reply);
        obstacle = Optional.ofNullable(handOver.reasonSuccessorWasNotReady());
      } catch (LogUnavailableException e) {
        if (!force) {
          throw e;
        }
        obstacle = Optional.ofNullable(e.getMessage());
      }
    }
    obstacle.ifPresent(
        reason ->
            log.warn(
                "A safety check failed, but the drain continues because of --force: {}", reason));
    log.info(
        "Drain complete; the daemon is stopping. The member that took over is: {}.",
        successor == null ? "none" : successor);
    try {
      reply.sendResult(
          ExitCode.OK,
          new DrainResponse(
              QuitResponse.ofThisProcess(extraHandoverTime),
              1,
              Optional.ofNullable(successor),
              obstacle,
              handOver.wasVerified(),
              Optional.ofNullable(handOver.uncheckedNotice())));
    } finally {
      quit.run(); // Stop the daemon even if the client disconnected before the response.
    }
  }

  /** Returns the reason why stopping this member is unsafe, or empty if stopping is safe. */
  private static Optional<String> explainWhyUnsafeToStop(NodeStatus status) {
    List<MemberStatus> others =
        status.members().stream()
            .filter(member -> !member.name().equals(status.node()))
            .filter(MemberStatus::voter)
            .toList();
    if (others.stream().noneMatch(one -> one.reachable() && !one.witness())) {
      return Optional.of(
          "cannot drain, because no other balancer is reachable to take over; use --force to stop"
              + " this daemon anyway");
    }
    long left = others.stream().filter(MemberStatus::reachable).count();
    int needed = (others.size() + 1) / 2 + 1;
    boolean votes =
        status.members().stream()
            .anyMatch(member -> member.name().equals(status.node()) && member.voter());
    return votes && left < needed
        ? Optional.of(
            "stopping this member would break the quorum: "
                + left
                + " of "
                + (others.size() + 1)
                + " voters would remain, and "
                + needed
                + " are needed; use --force to stop this daemon anyway")
        : Optional.empty();
  }

  /** Handles the {@code drill} request, which hands over to each standby and back. */
  private void handleDrill(ObjectNode request, ControlResponse reply)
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
      case PASSED -> reply.sendResult(ExitCode.OK, toDrillResponse(report));
      case FAILED -> reply.sendResult(ExitCode.DEGRADED, toDrillResponse(report));
      case UNVERIFIABLE -> reply.sendError(ExitCode.CONFIGURATION, report.text());
      default -> reply.sendError(ExitCode.TRY_AGAIN, report.text());
    }
  }

  private DrillResponse toDrillResponse(HandoverReport report) {
    return toDrillResponse(
        node.status(),
        /* activeActive= */ false,
        report.outcome().name().toLowerCase(Locale.ROOT),
        report.text(),
        report.serving(),
        report.standbys().stream().map(StandbyResult::of).toList());
  }

  /** Adds what the probes, and therefore the drill, do not cover. */
  static DrillResponse toDrillResponse(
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

  /**
   * Handles the {@code maintenance} request, which turns maintenance mode on or off. Before
   * entering the mode, the member gives up leadership and waits until another member has taken
   * over.
   */
  private void handleMaintenance(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    String to = request.path("to").asText();
    if (!to.equals("on") && !to.equals("off")) {
      throw new IllegalArgumentException("specify on or off for maintenance mode");
    }
    boolean maintenanceOn = to.equals("on");
    String successor = null;
    String forced = null;
    boolean verified = false;
    String unchecked = null;
    if (maintenanceOn && !node.isOutOfService() && needsSuccessor(node.status())) {
      PlannedHandover handOver = new PlannedHandover(node, extraHandoverTime, request);
      try {
        requireAnotherServingBalancer(node.status());
        successor = handOver.handOverAndAwaitSuccessor(reply);
        forced = handOver.reasonSuccessorWasNotReady();
        verified = handOver.wasVerified();
        unchecked = handOver.uncheckedNotice();
      } catch (LogUnavailableException e) {
        if (!request.path("force").asBoolean()) {
          throw e;
        }
        forced = e.getMessage();
      }
    }
    saveMaintenanceMode(maintenanceOn);
    reply.sendResult(
        ExitCode.OK,
        new MaintenanceResponse(
            1,
            maintenanceOn,
            Optional.ofNullable(successor),
            Optional.ofNullable(forced),
            ActiveActiveDrill.appliesTo(node.status()),
            verified,
            Optional.ofNullable(unchecked)));
  }

  /** Without a quorum, an active-active member withdraws at once, because none could take over. */
  private static boolean needsSuccessor(NodeStatus status) {
    return !ActiveActiveDrill.appliesTo(status) || status.quorum();
  }

  private static void requireAnotherServingBalancer(NodeStatus status)
      throws LogUnavailableException {
    if (ActiveActiveDrill.appliesTo(status)
        && status.members().stream()
            .filter(member -> !member.name().equals(status.node()))
            .map(NodeStatus.MemberStatus::balancer)
            .noneMatch(balancer -> balancer != null && balancer.withdrawalReason() == null)) {
      throw new LogUnavailableException(
          "no other balancer is known to serve clients, so this one was not withdrawn. Use --force"
              + " to withdraw it anyway.");
    }
  }

  private void saveMaintenanceMode(boolean maintenanceOn) throws LogUnavailableException {
    try {
      node.takeOutOfService(maintenanceOn);
    } catch (IOException e) {
      throw new LogUnavailableException(
          "cannot save the maintenance mode setting to disk: " + ErrorText.describe(e), e);
    }
  }

  /**
   * Handles the {@code quit} request. Stops the daemon and returns its process ID, so that the
   * client can wait for the exit.
   */
  private void handleQuit(ControlResponse reply) throws IOException {
    try {
      reply.sendResult(ExitCode.OK, QuitResponse.ofThisProcess(extraHandoverTime));
    } finally {
      quit.run(); // Stop the daemon even if the client disconnected before the response.
    }
  }
}
