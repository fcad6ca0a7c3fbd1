package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.response.DiffResponse;
import io.ssyncd.cli.response.DiffResponse.FarmOrTableDiff;
import io.ssyncd.cli.response.DiffResponse.RecordPair;
import io.ssyncd.cli.response.DigestResponse;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.LeaderChangeView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.MembersResponse;
import io.ssyncd.cli.response.PingResponse;
import io.ssyncd.cli.response.RecordView;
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
import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.DigestReport;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Handles the requests that report on this member and compare it with the others. */
public final class StatusHandlers {
  private static final int DEFAULT_DIFF_LIMIT = 100;
  private final SyncNode node;
  private final Supplier<ServiceSummaries> services;
  private final BackendSessionCounter backends;

  public StatusHandlers(SyncNode node, Supplier<ServiceSummaries> services) {
    this.node = node;
    this.backends = new BackendSessionCounter(node::table, () -> RecordJsonConverter.forNode(node));
    this.services = services;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "status", this::handleStatus,
        "mode", (request, reply) -> replyWithLegacyRoleName(reply),
        "members", (request, reply) -> handleMembers(reply),
        "ping", (request, reply) -> handlePing(reply),
        "top", (request, reply) -> handleTop(reply),
        "digest", this::handleDigest,
        "diff", this::handleDiff);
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
        Optional.of((long) status.protocolLevel()),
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

  /** Handles the {@code ping} request by returning the daemon's process ID. */
  private void handlePing(ControlResponse reply) throws IOException {
    reply.sendResult(
        ExitCode.OK, new PingResponse(ProcessHandle.current().pid(), Optional.empty()));
  }

  /**
   * Handles {@code top} by returning the current statistics for the live view. Counters are totals
   * since the daemon started, so the client computes rates from two responses.
   */
  private void handleTop(ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    String at = Instant.now().toString();
    long changes = node.mutations();
    // Counting can take a while, so it comes after the time and the counters that give the rates.
    BackendSessionCounter.SessionCountsPerBackend counts = backends.currentCounts();
    reply.sendResult(
        exitCode(status),
        new TopResponse(
            1,
            at,
            status.node(),
            status.role(),
            status.state().name(),
            Optional.ofNullable(status.leader()),
            status.term(),
            status.epoch(),
            status.quorum(),
            status.inSync(),
            status.commitIndex(),
            status.appliedIndex(),
            changes,
            MemberView.listOf(status),
            status.feeds().stream().map(TopResponse.FeedView::of).toList(),
            FarmOrTableRecordCount.listOf(status.sessions()),
            counts.rows(),
            counts.omittedRowCount(),
            node.leaderChanges().stream().map(LeaderChangeView::of).toList(),
            status.warnings().stream().map(WarningView::of).toList()));
  }

  /**
   * Handles the {@code digest} request, which compares checksums of the replicated state across the
   * members.
   */
  private void handleDigest(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    try {
      DigestReport report = node.compareDigests().get();
      // TRY_AGAIN means that no digests differ, but that a member could not be compared.
      int exitCode =
          report.differs() ? ExitCode.REFUSED : report.equal() ? ExitCode.OK : ExitCode.TRY_AGAIN;
      reply.sendResult(
          exitCode, DigestResponse.of(report, redactor.createDigestRedactor(node.table())));
    } catch (ExecutionException e) {
      if (e.getCause() instanceof LogUnavailableException unavailable) {
        throw unavailable;
      }
      throw new IllegalStateException(
          "comparing the members' replicated state failed", e.getCause());
    }
  }

  /**
   * Handles the {@code diff} request, which compares the records of two members. Scripts depend on
   * the JSON response (version 1), so the format must stay compatible.
   */
  private void handleDiff(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    TableDiff diff =
        node.diff(
            request.path("first").asText(),
            request.path("second").asText(),
            request.path("limit").asInt(DEFAULT_DIFF_LIMIT));
    reply.sendResult(diff.equal() ? ExitCode.OK : ExitCode.REFUSED, toResponse(diff, redactor));
  }

  private static DiffResponse toResponse(TableDiff diff, SecretRedactor redactor) {
    return new DiffResponse(
        1,
        diff.equal() ? "equal" : "differs",
        List.of(diff.first(), diff.second()),
        diff.index(),
        diff.scopes().stream().map(StatusHandlers::toView).toList(),
        diff.records().stream()
            .map(
                pair ->
                    new RecordPair(toView(pair.first(), redactor), toView(pair.second(), redactor)))
            .toList(),
        diff.more(),
        diff.rest());
  }

  private static FarmOrTableDiff toView(TableDiff.ScopeDiff diff) {
    return new FarmOrTableDiff(
        diff.scope().kind().word(),
        diff.scope().name(),
        diff.equal() ? "equal" : "differs",
        List.of(diff.first(), diff.second()));
  }

  private static Optional<RecordView> toView(
      @Nullable SessionRecord record, SecretRedactor redactor) {
    return Optional.ofNullable(record).map(redactor::recordToJson).map(RecordView::new);
  }
}
