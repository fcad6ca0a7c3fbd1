package io.ssyncd.daemon.control.json;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.ssyncd.node.LeaderChange;
import java.util.List;

/**
 * Builds the {@code failovers} array in the JSON output of {@code status} and {@code top}: the
 * recent leader changes that this member observed, newest first.
 */
public final class FailoversJson {
  private FailoversJson() {}

  public static ArrayNode toJson(List<LeaderChange> changes) {
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    for (LeaderChange change : changes) {
      all.addObject()
          .put("at", change.at().toString())
          .put("term", change.term())
          .put("from", change.from())
          .put("to", change.to())
          .put("leaderlessMs", change.leaderlessMs())
          .put("verifiedMs", change.verifiedMs())
          .put("ingestingMs", change.ingestingMs());
    }
    return all;
  }
}
