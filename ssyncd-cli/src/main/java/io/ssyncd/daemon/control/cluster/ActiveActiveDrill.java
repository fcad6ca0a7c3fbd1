package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DrillResponse.StandbyResult;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.node.warning.VipWarning;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * The drill of an active-active cluster, in which leadership is all that fails over. Each balancer
 * leads in turn, and the original leader last. A turn passes when every balancer serves, has
 * applied the new leader's entries, and has had its own changes committed.
 */
final class ActiveActiveDrill {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  /** A balancer reports uncommitted changes only after a delay, so each leader stays this long. */
  private static final Duration OBSERVATION = Readiness.MAX_DELAY.plusMillis(750);

  private final SyncNode node;
  private final PlannedHandover handover;
  private final Duration timeout;
  private final ControlResponse reply;

  ActiveActiveDrill(
      SyncNode node, PlannedHandover handover, Duration timeout, ControlResponse reply) {
    this.node = node;
    this.handover = handover;
    this.timeout = timeout;
    this.reply = reply;
  }

  /** A VIP that ssyncd watches belongs to active-standby farms, which need the ordinary drill. */
  static boolean appliesTo(NodeStatus status) {
    return status.address().vip().equals("unwatched")
        && status.address().track() == null
        && status.members().stream().anyMatch(member -> member.balancer() != null);
  }

  void run()
      throws IOException, InterruptedException, LogUnavailableException, UnknownFarmException {
    NodeStatus start = node.status();
    String original = start.leader();
    if (original == null || !start.quorum()) {
      throw new LogUnavailableException("The drill needs a leader and a quorum.");
    }
    List<MemberStatus> turns = new ArrayList<>(balancers(start));
    turns.sort((a, b) -> Boolean.compare(a.name().equals(original), b.name().equals(original)));
    List<StandbyResult> rows = new ArrayList<>();
    Optional<String> failure = findFault(start);
    for (int i = 0; i < turns.size() && failure.isEmpty(); i++) {
      String name = turns.get(i).name();
      if (isInMaintenance(turns.get(i))) {
        rows.add(StandbyResult.unfinished(name, "skipped", "it is in maintenance mode"));
      } else {
        StandbyResult row = lead(name);
        rows.add(row);
        failure = row.why();
      }
    }
    String text =
        failure
            .map(cause -> "The drill failed, because " + cause + ". Run ssyncdctl status.")
            .orElse(
                "Each balancer in service has led, and all of them caught up. No VIP was moved.");
    NodeStatus end = node.status();
    ObjectNode json =
        ResponseJson.write(
            HandoverHandlers.toDrillResponse(
                end,
                /* activeActive= */ true,
                failure.isEmpty() ? "passed" : "failed",
                text,
                end.leader(),
                rows));
    // Release 1.3.0 sends the fields of an active-active drill in this order.
    json.path("standbys").forEach(row -> moveToEnd((ObjectNode) row, "result", "why"));
    moveToEnd(json, "result", "text", "serving", "notCovered");
    reply.sendResult(failure.isEmpty() ? ExitCode.OK : ExitCode.DEGRADED, json);
  }

  private static void moveToEnd(ObjectNode object, String... fields) {
    for (String field : fields) {
      object.set(field, object.remove(field));
    }
  }

  /** Hands over to a balancer, and returns the result of its turn. */
  private StandbyResult lead(String name)
      throws IOException, InterruptedException, UnknownFarmException {
    long startNanos = System.nanoTime();
    try {
      if (!name.equals(node.status().leader())) {
        handover.transferLeadership(name, /* retry= */ false, reply);
      }
    } catch (LogUnavailableException e) {
      return StandbyResult.unfinished(
          name, "failed", name + " could not become the leader: " + e.getMessage());
    }
    Long caughtUpNanos = null;
    while (true) {
      NodeStatus status = node.status();
      Optional<String> pending = findFault(status).or(() -> findDelay(status, name));
      long elapsedNanos = System.nanoTime() - startNanos;
      if (pending.isPresent()) {
        caughtUpNanos = null;
        if (findFault(status).isPresent() || elapsedNanos >= timeout.toNanos()) {
          return StandbyResult.unfinished(name, "failed", pending.get());
        }
      } else if (caughtUpNanos == null) {
        caughtUpNanos = elapsedNanos;
      } else if (elapsedNanos - caughtUpNanos >= OBSERVATION.toNanos()) {
        return new StandbyResult(
            name,
            "passed",
            Optional.empty(),
            countPassingProbes(status, name),
            Optional.empty(),
            Optional.of(true),
            Optional.of(TimeUnit.NANOSECONDS.toMillis(caughtUpNanos)));
      }
      reply.sendProgress(pending.orElse("watching the balancers while " + name + " leads"));
      TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL.toMillis());
    }
  }

  private static Optional<String> findFault(NodeStatus status) {
    for (MemberStatus member : balancers(status)) {
      NodeStatus.BalancerStatus balancer = member.balancer();
      if (balancer == null) {
        return Optional.of(
            member.name() + (member.reachable() ? " is not active-active" : " is unreachable"));
      }
      if (balancer.withdrawalReason() != null && !isInMaintenance(member)) {
        return Optional.of(member.name() + " is withdrawn: " + balancer.withdrawalReason());
      }
    }
    return status.probes().stream()
        .filter(ActiveActiveDrill::isFailing)
        .map(probe -> "probe " + probe.probe() + " fails on " + probe.member())
        .findFirst()
        .or(
            () ->
                status.warnings().stream()
                    .filter(VipWarning.VRRP_NOT_RECEIVED::matches)
                    .findFirst()
                    .map(warning -> "a balancer does not receive VRRP"));
  }

  private static boolean isFailing(NodeStatus.ProbeStatus probe) {
    return probe.state() == NodeStatus.ProbeStatus.State.FAILING
        || probe.state() == NodeStatus.ProbeStatus.State.NOT_READY;
  }

  private Optional<String> findDelay(NodeStatus status, String leader) {
    if (!leader.equals(node.table().ingester())) {
      return Optional.of(leader + " has not committed its first entry");
    }
    for (MemberStatus member : balancers(status)) {
      MemberReadiness readiness = member.readiness();
      Long applied = member.appliedIndex();
      if (member.name().equals(leader) && member.state() != NodeState.INGESTING) {
        return Optional.of(leader + " has not finished taking over");
      }
      if (applied == null || applied < node.table().epoch()) {
        return Optional.of(member.name() + " has not applied the entries of " + leader);
      }
      Readiness haproxy = readiness == null ? Readiness.READY : readiness.readinessFor("haproxy");
      if (haproxy.isProblem() && !isInMaintenance(member)) {
        return Optional.of("on " + member.name() + ", " + haproxy.describe());
      }
    }
    return Optional.empty();
  }

  private static long countPassingProbes(NodeStatus status, String member) {
    return status.probes().stream()
        .filter(probe -> probe.member().equals(member))
        .filter(probe -> probe.state() == NodeStatus.ProbeStatus.State.PASSING)
        .count();
  }

  private static List<MemberStatus> balancers(NodeStatus status) {
    return status.members().stream().filter(member -> !member.witness()).toList();
  }

  private static boolean isInMaintenance(MemberStatus member) {
    MemberReadiness readiness = member.readiness();
    return readiness != null && readiness.isInMaintenance();
  }
}
