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
    return newJsonWithFormatVersion().set("sets", toJsonArray(sets));
  }

  static ObjectNode snapshotResultToJson(String datasetName, Generation snapshot) {
    return newJsonWithFormatVersion()
        .put("set", datasetName)
        .put("generation", snapshot.name().toString());
  }

  static ObjectNode dropResultToJson(String name, boolean dryRun, List<String> droppedNames) {
    ObjectNode document = newJsonWithFormatVersion().put("name", name).put("dryRun", dryRun);
    droppedNames.forEach(document.putArray("dropped")::add);
    return document;
  }

  static ArrayNode toJsonArray(List<DatasetStatus> sets) {
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    sets.forEach(set -> putDatasetStatusFields(set, all.addObject()));
    return all;
  }

  private static void putDatasetStatusFields(DatasetStatus dataset, ObjectNode to) {
    List<Generation> retained = dataset.generations();
    to.put("name", dataset.name())
        .put("live", dataset.liveMember())
        .put("serving", dataset.serving())
        .put("origin", dataset.origin())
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
    dataset.replicas().forEach(copy -> putReplicaStatusFields(copy, copies.addObject()));
    dataset.failingMembers().forEach(to.putArray("failing")::add);
    dataset.preservedCopies().forEach(to.putArray("aside")::add);
    to.put("freeBytes", dataset.freeBytes() < 0 ? null : Long.valueOf(dataset.freeBytes()));
  }

  private static void putReplicaStatusFields(DatasetStatus.Replica replica, ObjectNode to) {
    to.put("member", replica.member())
        .put("reachable", replica.reachable())
        .put("state", replica.state().name().toLowerCase(Locale.ROOT))
        .put("holds", replica.generation() == null ? null : replica.generation().toString())
        .put(
            "ageSeconds",
            replica.timeSinceInSync() == null
                ? null
                : Long.valueOf(replica.timeSinceInSync().toSeconds()))
        .put("bytesBehind", replica.bytesBehind());
  }

  private static ObjectNode newJsonWithFormatVersion() {
    return JsonNodeFactory.instance.objectNode().put("version", 1);
  }
}
