package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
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
 * Handles the {@code write} request in pair mode, with the behavior that failover scripts for the
 * legacy C++ ssyncd expect.
 *
 * <ul>
 *   <li>Without a quorum, which needs both members, records are restored from the local replica, as
 *       with {@code --last-known}.
 *   <li>Nothing is written to a Pound whose sessions this member is replicating. The request
 *       succeeds if that Pound already has every session.
 *   <li>If there are no records to write, the request succeeds even if replication was never
 *       started.
 * </ul>
 */
final class PairWriteVerb implements Verb {
  private final SyncNode node;

  PairWriteVerb(SyncNode node) {
    this.node = node;
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException, InterruptedException {
    try {
      WriteReport report = write(WriteVerb.wish(request, new Kinds(node.kinds())));
      reply.result(WriteJson.exit(report), WriteJson.of(report));
    } catch (ExecutionException e) {
      throw new IllegalStateException(
          "writing records to Pound or the kernel failed", e.getCause());
    }
  }

  private WriteReport write(WriteRequest wish) throws InterruptedException, ExecutionException {
    if (isNothing(wish)) {
      WriteReport none = node.write(wish).get();
      return none.result() == Result.REFUSED
          ? with(
              none,
              Result.OK,
              List.of(),
              "nothing was written, because there are no records of that kind")
          : none;
    }
    boolean asked = !wish.lastKnown() && !node.status().quorum();
    WriteReport report = node.write(asked ? lastKnown(wish) : wish).get();
    boolean failed = report.result() == Result.UNAVAILABLE && !report.lastKnown();
    if (failed && !node.status().quorum()) {
      report = node.write(lastKnown(wish)).get();
    }
    return report.result() == Result.NOT_WHILE_INGESTING ? compared(wish, report) : report;
  }

  /**
   * Returns whether the request covers whole record kinds for which replication is not started and
   * no records exist.
   */
  private boolean isNothing(WriteRequest wish) {
    return wish.scope() == null
        && node.status().feeds().stream()
            .noneMatch(feed -> feed.started() && wish.kinds().contains(feed.feed().kind()))
        && node.table().counts().keySet().stream()
            .map(Scope::kind)
            .noneMatch(wish.kinds()::contains);
  }

  private static WriteRequest lastKnown(WriteRequest wish) {
    return new WriteRequest(
        wish.kinds(), wish.scope(), wish.dryRun(), /* lastKnown= */ true, wish.force());
  }

  private static WriteRequest unforcedDryRun(WriteRequest request) {
    return new WriteRequest(
        request.kinds(),
        request.scope(),
        /* dryRun= */ true,
        request.lastKnown(),
        /* force= */ false);
  }

  private WriteReport compared(WriteRequest wish, WriteReport refused)
      throws InterruptedException, ExecutionException {
    WriteReport dry = node.write(unforcedDryRun(wish)).get();
    boolean same =
        dry.result() == Result.OK
            && dry.scopes().stream().mapToLong(ScopeReport::applied).sum() == 0;
    return same
        ? with(
            dry,
            Result.OK,
            List.of(),
            "nothing was written, because the local Pound already has every session; the sessions"
                + " are replicated from this Pound")
        : refused;
  }

  private static WriteReport with(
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
