package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.LeaderChangeView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * Handles {@code top} by returning the current statistics for the live view. Counters are totals
 * since the daemon started, so the client computes rates from two responses.
 */
public final class TopHandler implements ControlHandler {

  private final SyncNode node;
  private final BackendSessionCounter backends;

  public TopHandler(SyncNode node) {
    this.node = node;
    this.backends = new BackendSessionCounter(node::table, () -> RecordJsonConverter.forNode(node));
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    String at = Instant.now().toString();
    long changes = node.mutations();
    // Counting can take a while, so it comes after the time and the counters that give the rates.
    BackendSessionCounter.SessionCountsPerBackend counts = backends.currentCounts();
    reply.sendResult(
        StatusHandlers.exitCode(status),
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
}
