package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.node.SyncNode;
import java.io.IOException;

/**
 * Handles {@code watch} by running one {@link WatchCommandStream} per client until the client
 * disconnects.
 */
public final class WatchHandler implements ControlHandler {
  private final SyncNode node;

  public WatchHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    WatchCommandStream watch =
        new WatchCommandStream(
            ChangeFilter.fromRequest(request, redactor),
            redactor,
            key -> node.known().other(key, node.table()) != null);
    reply.allowEvictionAtConnectionLimit(watch::evictToMakeRoomForNewClient);
    node.onApplied(watch);
    try {
      watch.sendChangesUntilDisconnected(reply, node.table().appliedIndex());
    } finally {
      node.noMore(watch);
    }
  }
}
