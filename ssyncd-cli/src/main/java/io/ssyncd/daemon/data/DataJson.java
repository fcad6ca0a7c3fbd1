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
final class DataJson {
  private DataJson() {}

  static ObjectNode status(List<DatasetStatus> sets) {
    return document().set("sets", sets(sets));
  }

  static ObjectNode reached(String set, Generation generation) {
    return document().put("set", set).put("generation", generation.name().toString());
  }

  static ObjectNode dropped(String name, boolean dryRun, List<String> places) {
    ObjectNode document = document().put("name", name).put("dryRun", dryRun);
    places.forEach(document.putArray("dropped")::add);
    return document;
  }

  static ArrayNode sets(List<DatasetStatus> sets) {
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    sets.forEach(set -> set(set, all.addObject()));
    return all;
  }

  private static void set(DatasetStatus set, ObjectNode to) {
    List<Generation> kept = set.generations();
    to.put("name", set.name())
        .put("live", set.live())
        .put("serving", set.serving())
        .put("origin", set.origin())
        .put("generation", kept.isEmpty() ? null : kept.get(kept.size() - 1).name().toString());
    ArrayNode generations = to.putArray("generations");
    for (Generation each : kept) {
      generations
          .addObject()
          .put("name", each.name().toString())
          .put("at", Instant.ofEpochMilli(each.takenMs()).toString());
    }
    ArrayNode copies = to.putArray("copies");
    set.copies().forEach(copy -> copy(copy, copies.addObject()));
    set.failing().forEach(to.putArray("failing")::add);
    set.aside().forEach(to.putArray("aside")::add);
    to.put("freeBytes", set.freeBytes() < 0 ? null : Long.valueOf(set.freeBytes()));
  }

  private static void copy(DatasetStatus.Copy copy, ObjectNode to) {
    to.put("member", copy.member())
        .put("reachable", copy.reachable())
        .put("state", copy.state().name().toLowerCase(Locale.ROOT))
        .put("holds", copy.holds() == null ? null : copy.holds().toString())
        .put("ageSeconds", copy.age() == null ? null : Long.valueOf(copy.age().toSeconds()))
        .put("bytesBehind", copy.bytesBehind());
  }

  private static ObjectNode document() {
    return JsonNodeFactory.instance.objectNode().put("version", 1);
  }
}
