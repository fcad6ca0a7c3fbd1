package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.WriteReport;
import io.ssyncd.node.internal.WriteReport.Result;
import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;

/**
 * Handles {@code write}, which writes replicated records to the proxy or the kernel. The response
 * is a {@link WriteResponse}.
 */
public final class WriteHandler implements ControlHandler {
  private final SyncNode node;
  private final boolean pairMode;

  public WriteHandler(SyncNode node, boolean pairMode) {
    this.node = node;
    this.pairMode = pairMode;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    try {
      WriteRequest write = parseRequest(request, new ConfiguredRecordKinds(node.kinds()));
      sendReport(pairMode ? writeInPairMode(write) : node.write(write).get(), reply);
    } catch (ExecutionException e) {
      throw new IllegalStateException(
          "writing records to the proxy or the kernel failed", e.getCause());
    }
  }

  /**
   * Parses a {@code write} request. If the request field {@code all} is true, the write covers
   * every record kind configured in this daemon.
   */
  private static WriteRequest parseRequest(
      ObjectNode request, ConfiguredRecordKinds configuredKinds) {
    Set<Kind> kinds = EnumSet.noneOf(Kind.class);
    request.path("kinds").forEach(word -> kinds.add(configuredKinds.parseKind(word.asText())));
    if (kinds.isEmpty()) {
      throw new IllegalArgumentException(
          "specify the record kind to write: " + configuredKinds.joinKindNames(", ") + " or all");
    }
    if (request.path("all").asBoolean()) {
      kinds.addAll(configuredKinds.allKinds());
    }
    Scope scope =
        request.hasNonNull("scope") && kinds.size() == 1
            ? new Scope(kinds.iterator().next(), request.path("scope").asText())
            : null;
    return new WriteRequest(
        kinds,
        scope,
        request.path("dryRun").asBoolean(),
        request.path("lastKnown").asBoolean(),
        request.path("force").asBoolean());
  }

  private static void sendReport(WriteReport report, ControlResponse reply) throws IOException {
    int exitCode =
        switch (report.result()) {
          case OK -> ExitCode.OK;
          case PARTIAL, REFUSED -> ExitCode.REFUSED;
          case NOT_WHILE_INGESTING, UNAVAILABLE -> ExitCode.TRY_AGAIN;
        };
    reply.sendResult(exitCode, WriteResponse.of(report));
  }

  /**
   * Writes in pair mode (two members without a configuration file), as failover scripts for the
   * legacy C++ ssyncd expect:
   *
   * <ul>
   *   <li>If the other member is down, there is no quorum. The records then come from the local
   *       replica, as with {@code --last-known}.
   *   <li>If this member is currently replicating sessions from its Pound, nothing is written to
   *       that Pound. The request still succeeds if the Pound already has every session.
   *   <li>If there are no records to write, the request succeeds, even if replication was never
   *       started.
   * </ul>
   */
  private WriteReport writeInPairMode(WriteRequest writeRequest)
      throws InterruptedException, ExecutionException {
    if (hasNothingToWrite(writeRequest)) {
      WriteReport none = node.write(writeRequest).get();
      return none.result() == Result.REFUSED
          ? asSuccess(none, "nothing was written, because there are no records of that kind")
          : none;
    }
    boolean useLocalReplica = !writeRequest.lastKnown() && !node.status().quorum();
    WriteReport report =
        node.write(useLocalReplica ? withStaleReplicaAllowed(writeRequest) : writeRequest).get();
    boolean failed = report.result() == Result.UNAVAILABLE && !report.lastKnown();
    if (failed && !node.status().quorum()) {
      report = node.write(withStaleReplicaAllowed(writeRequest)).get();
    }
    return report.result() == Result.NOT_WHILE_INGESTING
        ? reportSuccessIfAlreadyInSync(writeRequest, report)
        : report;
  }

  /**
   * Returns whether the write request has nothing to do. That is the case if all of the following
   * hold:
   *
   * <ul>
   *   <li>The request names no single farm or table.
   *   <li>There are no records of the requested kinds.
   *   <li>Replication is not running for those kinds.
   * </ul>
   */
  private boolean hasNothingToWrite(WriteRequest writeRequest) {
    return writeRequest.scope() == null
        && node.status().feeds().stream()
            .noneMatch(feed -> feed.started() && writeRequest.kinds().contains(feed.feed().kind()))
        && node.table().counts().keySet().stream()
            .map(Scope::kind)
            .noneMatch(writeRequest.kinds()::contains);
  }

  private static WriteRequest withStaleReplicaAllowed(WriteRequest writeRequest) {
    return new WriteRequest(
        writeRequest.kinds(),
        writeRequest.scope(),
        writeRequest.dryRun(),
        /* lastKnown= */ true,
        writeRequest.force());
  }

  private static WriteRequest toDryRun(WriteRequest request) {
    return new WriteRequest(
        request.kinds(),
        request.scope(),
        /* dryRun= */ true,
        request.lastKnown(),
        /* force= */ false);
  }

  private WriteReport reportSuccessIfAlreadyInSync(
      WriteRequest writeRequest, WriteReport refusalReport)
      throws InterruptedException, ExecutionException {
    WriteReport dry = node.write(toDryRun(writeRequest)).get();
    boolean same =
        dry.result() == Result.OK
            && dry.scopes().stream().mapToLong(ScopeReport::applied).sum() == 0;
    return same
        ? asSuccess(
            dry,
            "nothing was written, because the local Pound already has every session; the sessions"
                + " are replicated from this Pound")
        : refusalReport;
  }

  private static WriteReport asSuccess(WriteReport report, String note) {
    List<String> notes = new ArrayList<>(report.notes());
    notes.add(note);
    return new WriteReport(
        Result.OK,
        /* dryRun= */ false,
        report.lastKnown(),
        report.stateAgeMs(),
        report.node(),
        report.index(),
        report.term(),
        report.epoch(),
        report.durationMs(),
        report.scopes(),
        List.of(),
        notes,
        Map.of());
  }
}
