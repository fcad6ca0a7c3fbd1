package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetStatus;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Handles {@code files-history}, which lists the versions of a file set, or only the versions that
 * changed one path.
 */
final class HistoryVerb extends Named {
  HistoryVerb(FileSets sets) {
    super(sets);
  }

  @Override
  void answer(SetStatus set, ObjectNode request, Reply reply)
      throws IOException, InterruptedException, RefusedException, LogUnavailableException {
    String name = set.set().name();
    String path = request.path("path").asText("");
    List<SetVersion> versions = sets.history(name);
    if (!path.isEmpty()) {
      versions = changing(name, path, versions, reply);
    }
    ObjectNode result =
        JsonNodeFactory.instance.objectNode().put("version", 1).put("set", name).put("path", path);
    SetVersion current = set.current();
    result.put("current", current == null ? null : current.number());
    ArrayNode list = result.putArray("versions");
    versions.forEach(version -> list.add(SetsJson.facts(version)));
    reply.result(versions.isEmpty() && !path.isEmpty() ? Exit.NOT_FOUND : Exit.OK, result);
  }

  /**
   * Returns the versions in which the path differs from their base version. Dropped versions are
   * omitted, because they were never installed.
   */
  private List<SetVersion> changing(String name, String path, List<SetVersion> all, Reply reply)
      throws IOException, InterruptedException, RefusedException, LogUnavailableException {
    List<SetVersion> versions =
        all.stream().filter(version -> version.state() != SetVersion.State.DROPPED).toList();
    Map<Long, Optional<TreeEntry>> entries = new HashMap<>();
    entries.put(0L, Optional.empty());
    for (SetVersion version : versions) {
      Manifest tree =
          Awaited.end(
              sets.manifest(name, Long.toString(version.number())),
              () -> "reading version " + version.number(),
              reply);
      entries.put(
          version.number(),
          tree.entries().stream().filter(entry -> entry.path().equals(path)).findFirst());
    }
    return versions.stream()
        .filter(
            version -> {
              Optional<TreeEntry> now = entries.getOrDefault(version.number(), Optional.empty());
              // The base of the oldest retained version is unknown, so that version is listed if it
              // contains the path.
              Optional<TreeEntry> before = entries.getOrDefault(version.base(), Optional.empty());
              return TreeDiff.differ(before.orElse(null), now.orElse(null));
            })
        .toList();
  }
}
