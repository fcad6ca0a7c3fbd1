package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Generation;
import java.time.Instant;
import java.util.List;
import java.util.Locale;

/** Formats datasets as JSON, as specified in docs/reference/json.md. */
final class DatasetJson {
  private DatasetJson() {}

  static ObjectNode statusDocument(List<DatasetStatus> sets) {
    return newDocument().set("sets", toJsonArray(sets));
  }

  static ObjectNode snapshotResultDocument(String set, Generation generation) {
    return newDocument().put("set", set).put("generation", generation.name().toString());
  }

  static ObjectNode dropResultDocument(String name, boolean dryRun, List<String> droppedNames) {
    ObjectNode document = newDocument().put("name", name).put("dryRun", dryRun);
    droppedNames.forEach(document.putArray("dropped")::add);
    return document;
  }

  static ArrayNode toJsonArray(List<DatasetStatus> sets) {
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    sets.forEach(set -> writeDatasetFields(set, all.addObject()));
    return all;
  }

  private static void writeDatasetFields(DatasetStatus set, ObjectNode to) {
    List<Generation> retained = set.generations();
    to.put("name", set.name())
        .put("live", set.liveMember())
        .put("serving", set.serving())
        .put("origin", set.origin())
        .put(
            "generation",
            retained.isEmpty() ? null : retained.get(retained.size() - 1).name().toString());
    ArrayNode generations = to.putArray("generations");
    for (Generation each : retained) {
      generations
          .addObject()
          .put("name", each.name().toString())
          .put("at", Instant.ofEpochMilli(each.takenMs()).toString());
    }
    ArrayNode copies = to.putArray("copies");
    set.replicas().forEach(copy -> writeReplicaFields(copy, copies.addObject()));
    set.failingMembers().forEach(to.putArray("failing")::add);
    set.preservedCopies().forEach(to.putArray("aside")::add);
    to.put("freeBytes", set.freeBytes() < 0 ? null : Long.valueOf(set.freeBytes()));
  }

  private static void writeReplicaFields(DatasetStatus.Replica copy, ObjectNode to) {
    to.put("member", copy.member())
        .put("reachable", copy.reachable())
        .put("state", copy.state().name().toLowerCase(Locale.ROOT))
        .put("holds", copy.generation() == null ? null : copy.generation().toString())
        .put(
            "ageSeconds",
            copy.timeSinceInSync() == null
                ? null
                : Long.valueOf(copy.timeSinceInSync().toSeconds()))
        .put("bytesBehind", copy.bytesBehind());
  }

  private static ObjectNode newDocument() {
    return JsonNodeFactory.instance.objectNode().put("version", 1);
  }
}
