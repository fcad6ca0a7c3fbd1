package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.OverridesWaitResponse;
import io.ssyncd.cli.response.OverridesWaitResponse.Balancer;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.haproxy.override.BalancerSurvey;
import io.ssyncd.haproxy.override.BalancerSurvey.Outcome;
import io.ssyncd.haproxy.override.BalancerSurvey.Report;
import io.ssyncd.haproxy.override.DeploymentGoal;
import io.ssyncd.haproxy.override.OverrideEndpoint;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Handles {@code overrides-wait}, which asks all balancers once. The client repeats the request
 * with the {@code server} and {@code address} of the first result, because a reload can give a DNS
 * slot to another machine.
 */
public final class OverridesWaitHandler implements ControlHandler {
  private final SyncNode node;

  public OverridesWaitHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    if (!(node.overrideEndpoint(BalancerSurvey.KIND).orElse(null)
        instanceof OverrideEndpoint endpoint)) {
      refuse(reply);
      return;
    }
    DeploymentGoal typed =
        new DeploymentGoal(
            request.path("backend").asText(),
            request.path("server").asText(),
            request.path("address").asText(),
            request.path("state").asText(),
            request.path("idle").asBoolean());
    Set<String> skipped = new HashSet<>();
    request.path("skip").forEach(member -> skipped.add(member.asText()));
    DeploymentGoal goal;
    Map<String, Report> reports;
    try {
      goal = request.has("address") ? typed : endpoint.survey().resolve(typed).orElse(null);
      reports = goal == null ? Map.of() : endpoint.survey().ask(goal, skipped);
    } catch (IOException e) {
      reply.sendError(ExitCode.TRY_AGAIN, String.valueOf(e.getMessage()));
      return;
    }
    if (goal == null) {
      reply.sendError(
          ExitCode.NOT_FOUND,
          "this balancer's HAProxy has no server %s/%s, or it is a DNS slot without an address"
              .formatted(typed.backend(), typed.server()));
      return;
    }
    boolean reached =
        reports.values().stream()
            .allMatch(
                each -> each.outcome() == Outcome.REACHED || each.outcome() == Outcome.SKIPPED);
    List<Balancer> balancers = new ArrayList<>();
    reports.forEach(
        (member, report) ->
            balancers.add(
                new Balancer(
                    member, report.outcome().name().toLowerCase(Locale.ROOT), report.text())));
    reply.sendResult(
        reached ? ExitCode.OK : ExitCode.TRY_AGAIN,
        new OverridesWaitResponse(
            1, reached, goal.backend(), goal.server(), goal.address(), balancers));
  }

  private void refuse(ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    if (status.members().stream()
            .anyMatch(each -> each.witness() && each.name().equals(status.node()))
        || node.wantedFeeds().stream().noneMatch(feed -> feed.kind() == BalancerSurvey.KIND)) {
      reply.sendError(
          ExitCode.CONFIGURATION,
          "this member does not replicate server states. Run the command on a balancer with"
              + " haproxy.server-states");
    } else {
      reply.sendError(ExitCode.TRY_AGAIN, "the replication of server states has not started yet");
    }
  }
}
