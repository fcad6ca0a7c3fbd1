package io.ssyncd.daemon.control.json;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.session.Kind;
import io.ssyncd.table.SavedTable;
import java.time.Instant;
import java.util.Collection;

/** Converts the header of a saved snapshot file to JSON. Used by both the daemon and ssyncdctl. */
public final class SavedSnapshotJson {
  private SavedSnapshotJson() {}

  /** Returns the snapshot's origin, log position, time, record counts and digest. */
  public static ObjectNode toJson(SavedTable saved) {
    ObjectNode node =
        JsonNodeFactory.instance
            .objectNode()
            .put("version", 1)
            .put("cluster", saved.cluster())
            .put("member", saved.member())
            .put("index", saved.index())
            .put("epoch", saved.epoch())
            .put("savedAt", Instant.ofEpochMilli(saved.savedAtMs()).toString())
            .put("http", saved.httpSessions())
            .put("recent", saved.recentEntries())
            .put("digest", saved.digest());
    saved.others().forEach((kind, records) -> node.put(kind.word(), records));
    return node;
  }

  /** Returns how many of the file's records a restore into a running cluster skips. */
  public static long countSkippedOverrides(SavedTable saved, Collection<Kind> included) {
    return saved.others().keySet().stream()
        .filter(kind -> kind.isOverride() && !included.contains(kind))
        .mapToLong(saved::count)
        .sum();
  }
}
