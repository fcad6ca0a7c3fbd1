package io.ssyncd.daemon.control.json;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.FollowedSinks;

/**
 * Builds the {@code materialise} section of the JSON status. The section reports standby sync, a
 * follower's continuous writing of replicated records to its local proxy and kernel.
 */
public final class StandbySyncJson {
  private StandbySyncJson() {}

  public static ObjectNode toJson(FollowedSinks standbySync) {
    ObjectNode node = JsonNodeFactory.instance.objectNode();
    node.put("cpuShare", Math.round(standbySync.cpuShare() * 1e4) / 1e4);
    node.put("cpuBound", standbySync.cpuBound());
    ArrayNode sinks = node.putArray("sinks");
    for (FollowedSinks.Sink sink : standbySync.sinks()) {
      sinks
          .addObject()
          .put("kind", sink.feed().kind().word())
          .put("scope", sink.feed().name())
          .put("lagEntries", sink.lagEntries())
          .put("writes", sink.writes())
          .put("records", sink.records())
          .put("paused", sink.paused());
    }
    return node;
  }
}
