package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.StartStopResponse;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.entry.Entry.Operation;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.io.IOException;
import java.util.Map;

/**
 * Handles the {@code start} and {@code stop} requests, which turn replication of a farm, the
 * xt_recent tables or the nftables maps on or off for the whole cluster.
 */
public final class ReplicationStartStopHandlers {
  private final SyncNode node;

  public ReplicationStartStopHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByCommand() {
    return Map.of("start", this::handleStartReplication, "stop", this::handleStopReplication);
  }

  private void handleStartReplication(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    Feed feed = new ConfiguredRecordKinds(node.kinds()).parseRecordSource(request);
    // Reject a farm name with control characters, which could act as terminal escapes. The stop
    // command omits this check, so that an existing farm with such a name can still be stopped.
    if (feed.name().chars().anyMatch(Character::isISOControl)) {
      throw new IllegalArgumentException(
          "a farm name must not contain control characters: " + UntrustedText.quote(feed.name()));
    }
    startOrStopReplicationAndReply(new Operation.StartFeed(feed), feed.kind(), reply);
  }

  private void handleStopReplication(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    Feed feed = new ConfiguredRecordKinds(node.kinds()).parseRecordSource(request);
    startOrStopReplicationAndReply(new Operation.StopFeed(feed), feed.kind(), reply);
  }

  /**
   * Commits the start or stop operation to the Raft log, and sends the response.
   *
   * <p>The response has a boolean field {@code first}, which is true if no replication of this
   * record kind was running before the request. ssyncdctl uses the field to print the same message
   * as the legacy C++ tool.
   */
  private void startOrStopReplicationAndReply(Operation operation, Kind kind, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    // Use the replicated state to find out whether this record kind is already being replicated.
    // Checking the local connections to the proxies and the kernel would be unreliable, because
    // they open or close only some time after a start or stop command.
    boolean first = node.wantedFeeds().stream().noneMatch(feed -> feed.kind() == kind);
    ClusterResponseWaiter.awaitClusterResponse(node.execute(operation));
    reply.sendResult(ExitCode.OK, new StartStopResponse(first));
  }
}
