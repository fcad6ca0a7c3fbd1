package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.WarningsJson;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.daemon.control.json.FailoversJson;
import io.ssyncd.daemon.control.json.StatusJson;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.time.Instant;

/**
 * Handles {@code top} by returning the current statistics for the live view. Counters are totals
 * since the daemon started, so the client computes rates from two responses.
 */
public final class TopHandler implements ControlHandler {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final SyncNode node;
  private final BackendSessionCounter backends;

  public TopHandler(SyncNode node) {
    this.node = node;
    this.backends = new BackendSessionCounter(node::table, () -> RecordJsonConverter.forNode(node));
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    ObjectNode document = JSON.objectNode();
    document.put("version", 1);
    document.put("at", Instant.now().toString());
    document.put("node", status.node());
    document.put("role", status.role());
    document.put("state", status.state().name());
    document.put("leader", status.leader());
    document.put("term", status.term());
    document.put("epoch", status.epoch());
    document.put("quorum", status.quorum());
    document.put("inSync", status.inSync());
    document.put("commitIndex", status.commitIndex());
    document.put("appliedIndex", status.appliedIndex());
    document.put("changes", node.mutations());
    ArrayNode members = document.putArray("members");
    status.members().forEach(member -> members.add(StatusJson.memberJson(member)));
    ArrayNode feeds = document.putArray("feeds");
    for (NodeStatus.FeedStatus feed : status.feeds()) {
      feeds
          .addObject()
          .put("kind", feed.feed().kind().word())
          .put("scope", feed.feed().name())
          .put("started", feed.started())
          .put("connected", feed.connected())
          .put("ingesting", feed.ingesting())
          .put("events", feed.events());
    }
    ArrayNode scopes = document.putArray("scopes");
    status
        .sessions()
        .forEach(
            (scope, count) ->
                scopes
                    .addObject()
                    .put("kind", scope.kind().word())
                    .put("scope", scope.name())
                    .put("records", count));
    BackendSessionCounter.SessionCountsPerBackend counts = backends.currentCounts();
    ArrayNode rows = document.putArray("backends");
    counts.rows().forEach(rows::add);
    document.put("moreBackends", counts.omittedRowCount());
    document.set("failovers", FailoversJson.toJson(node.leaderChanges()));
    document.set("warnings", WarningsJson.encode(status.warnings()));
    reply.sendResult(StatusJson.exitCode(status), document);
  }
}
