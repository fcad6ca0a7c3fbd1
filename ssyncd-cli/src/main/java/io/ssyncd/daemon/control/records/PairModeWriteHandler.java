package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.WriteReport;
import io.ssyncd.node.WriteReport.Result;
import io.ssyncd.node.WriteRequest;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;

/**
 * Handles the {@code write} request, which restores replicated records into Pound or the kernel, in
 * pair mode (two members without a configuration file). The handler behaves as failover scripts for
 * the legacy C++ ssyncd expect:
 *
 * <ul>
 *   <li>If the other member is down, there is no quorum. The records then come from the local
 *       replica, as with {@code --last-known}.
 *   <li>If this member is currently replicating sessions from its Pound, nothing is written to that
 *       Pound. The request still succeeds if the Pound already has every session.
 *   <li>If there are no records to write, the request succeeds, even if replication was never
 *       started.
 * </ul>
 */
public final class PairModeWriteHandler implements ControlHandler {
  private final SyncNode node;

  public PairModeWriteHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    try {
      WriteReport report =
          writeRecordsToPoundOrKernel(
              WriteHandler.parseRequest(request, new ConfiguredRecordKinds(node.kinds())));
      WriteHandler.sendReport(report, reply);
    } catch (ExecutionException e) {
      throw new IllegalStateException(
          "writing records to the proxy or the kernel failed", e.getCause());
    }
  }

  private WriteReport writeRecordsToPoundOrKernel(WriteRequest writeRequest)
      throws InterruptedException, ExecutionException {
    if (hasNothingToWrite(writeRequest)) {
      WriteReport none = node.write(writeRequest).get();
      return none.result() == Result.REFUSED
          ? copyReportWithResult(
              none,
              Result.OK,
              List.of(),
              "nothing was written, because there are no records of that kind")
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
        ? copyReportWithResult(
            dry,
            Result.OK,
            List.of(),
            "nothing was written, because the local Pound already has every session; the sessions"
                + " are replicated from this Pound")
        : refusalReport;
  }

  private static WriteReport copyReportWithResult(
      WriteReport report, Result result, List<String> errors, String note) {
    List<String> notes = new ArrayList<>(report.notes());
    notes.add(note);
    return new WriteReport(
        result,
        /* dryRun= */ false,
        report.lastKnown(),
        report.stateAgeMs(),
        report.node(),
        report.index(),
        report.term(),
        report.epoch(),
        report.durationMs(),
        report.scopes(),
        errors,
        notes);
  }
}
