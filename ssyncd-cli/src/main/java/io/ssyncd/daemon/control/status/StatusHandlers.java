package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.response.LeaderChangeView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.MembersResponse;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.cli.response.ShowModeResponse;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.Extras;
import io.ssyncd.cli.response.StatusResponse.IngestStatusView;
import io.ssyncd.cli.response.StatusResponse.KeepalivedStatus;
import io.ssyncd.cli.response.StatusResponse.Leadership;
import io.ssyncd.cli.response.StatusResponse.LocalWriteStatus;
import io.ssyncd.cli.response.StatusResponse.ProbeView;
import io.ssyncd.cli.response.StatusResponse.QueueView;
import io.ssyncd.cli.response.StatusResponse.StandbySync;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/** Handles the control commands {@code status}, {@code mode} and {@code members}. */
public final class StatusHandlers {
  private final SyncNode node;
  private final Supplier<ServiceSummaries> services;

  public StatusHandlers(SyncNode node, Supplier<ServiceSummaries> services) {
    this.node = node;
    this.services = services;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "status", this::handleStatus,
        "mode", (request, reply) -> replyWithLegacyRoleName(reply),
        "members", (request, reply) -> handleMembers(reply));
  }

  private void handleStatus(ObjectNode request, ControlResponse reply)
      throws IOException, NotPermittedException {
    NodeStatus status = node.status();
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    String digest = redactor.createDigestRedactor(node.table()).apply(status.digest());
    List<MemberView> members =
        request.path("details").asBoolean()
            ? MemberView.listOf(status, node.memberDetails())
            : MemberView.listOf(status);
    Extras extras =
        new Extras(
            node.cluster(),
            node.clusterIdentity(),
            StandbySync.of(node.followed()),
            node.leaderChanges().stream().map(LeaderChangeView::of).toList(),
            services.get());
    reply.sendResult(exitCode(status), toResponse(status, digest, members, extras));
  }

  /**
   * @param digest the digest in the form that the client may see
   */
  static StatusResponse toResponse(
      NodeStatus status, String digest, List<MemberView> members, Extras extras) {
    List<ProbeView> probes = status.probes().stream().map(ProbeView::of).toList();
    return new StatusResponse(
        1,
        status.node(),
        status.role(),
        status.state().name(),
        status.stateSince().toString(),
        Optional.ofNullable(status.leader()),
        status.term(),
        status.epoch(),
        status.quorum(),
        status.inSync(),
        status.commitIndex(),
        status.appliedIndex(),
        digest,
        members,
        KeepalivedStatus.of(status.address()),
        Leadership.of(status.address()),
        StatusResponse.groupByKind(status.sessions()),
        status.feeds().stream().map(LocalWriteStatus::of).toList(),
        status.feeds().stream().map(IngestStatusView::of).toList(),
        status.queues().stream().map(QueueView::of).toList(),
        status.warnings().stream().map(WarningView::of).toList(),
        status.awaited(),
        probes,
        ClientPath.of(probes, status.warnings()).state(),
        extras);
  }

  /**
   * Returns the exit code of {@code ssyncdctl status} and {@code health}. The code depends on
   * whether a quorum exists and on the warnings that this member reports. The code reflects the
   * whole cluster, because this member also warns about other members that are unreachable, lagging
   * or not ready.
   */
  static int exitCode(NodeStatus status) {
    if (!status.quorum()) {
      return ExitCode.NO_QUORUM;
    }
    boolean warned =
        status.warnings().stream()
            .anyMatch(w -> WarningCatalogue.severityOf(w).makesMemberUnhealthy());
    return warned ? ExitCode.DEGRADED : ExitCode.OK;
  }

  private void replyWithLegacyRoleName(ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    // Report "master" only for a leader that is not a witness. A witness only votes and serves no
    // clients. If it wins an election, it hands leadership over to a balancer.
    boolean master =
        status.role().equals("leader")
            && status.members().stream()
                .noneMatch(member -> member.name().equals(status.node()) && member.witness());
    reply.sendResult(ExitCode.OK, new ShowModeResponse(master ? "master" : "backup"));
  }

  private void handleMembers(ControlResponse reply) throws IOException {
    reply.sendResult(ExitCode.OK, new MembersResponse(1, MemberView.listOf(node.status())));
  }
}
