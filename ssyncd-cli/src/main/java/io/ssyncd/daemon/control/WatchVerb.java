package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.SyncNode;
import java.io.IOException;

/** Handles {@code watch} by running one {@link Watch} per client until the client disconnects. */
final class WatchVerb implements Verb {
  private final SyncNode node;

  WatchVerb(SyncNode node) {
    this.node = node;
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException, InterruptedException, NotPermittedException {
    Masked masked = Masked.on(node, request, reply);
    Watch watch =
        new Watch(
            ChangeFilter.of(request, masked),
            masked,
            key -> node.known().other(key, node.table()) != null);
    reply.lasts(watch::giveWay);
    node.onApplied(watch);
    try {
      watch.stream(reply, node.table().appliedIndex());
    } finally {
      node.noMore(watch);
    }
  }
}
