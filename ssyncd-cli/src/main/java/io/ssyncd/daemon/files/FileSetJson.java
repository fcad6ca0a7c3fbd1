package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetStatus.MemberCopyStatus;
import io.ssyncd.files.FileSetVersion;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Formats file sets and their versions as JSON, as specified in docs/reference/json.md. */
final class FileSetJson {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private FileSetJson() {}

  /**
   * Returns whether the file set has a current version and every member is reachable and matches
   * that version.
   */
  static boolean isInSyncOnAllMembers(FileSetStatus fileSet) {
    return fileSet.current() != null
        && fileSet.members().stream().allMatch(member -> member.reachable() && member.inSync());
  }

  static ObjectNode statusDocument(List<FileSetStatus> sets) {
    ObjectNode document = JSON.objectNode().put("version", 1);
    ArrayNode list = document.putArray("sets");
    for (FileSetStatus set : sets) {
      ObjectNode node =
          list.addObject()
              .put("name", set.set().name())
              .put("path", set.set().path().toString())
              .put("equal", isInSyncOnAllMembers(set));
      node.set("current", versionJsonOrNull(set.current()));
      node.set("coming", versionJsonOrNull(set.versionBeingRolledOut()));
      ArrayNode members = node.putArray("members");
      set.members().forEach(member -> members.add(memberJson(member)));
    }
    return document;
  }

  private static ObjectNode memberJson(MemberCopyStatus member) {
    return JSON.objectNode()
        .put("name", member.name())
        .put("reachable", member.reachable())
        .put("equal", member.inSync())
        .put("number", member.version())
        .put("digest", member.digest() == null ? null : member.digest().toString())
        .put("readAt", member.lastFullScanMs() == 0 ? null : formatTime(member.lastFullScanMs()))
        .put("text", member.mismatchReason());
  }

  /**
   * Returns a summary of each file set for {@code status} and the status page. Anyone may see the
   * summary, so it contains no paths and no output of check programs.
   */
  static ArrayNode nonSensitiveSummaryJson(List<FileSetStatus> sets) {
    ArrayNode list = JSON.arrayNode();
    for (FileSetStatus set : sets) {
      FileSetVersion current = set.current();
      ObjectNode node =
          list.addObject().put("name", set.set().name()).put("equal", isInSyncOnAllMembers(set));
      node.put("number", current == null ? null : current.number());
      node.put("at", current == null ? null : formatTime(current.atMs()));
      node.put("author", current == null ? null : current.author());
      node.put(
          "coming",
          set.versionBeingRolledOut() == null ? null : stateName(set.versionBeingRolledOut()));
      node.put("members", set.members().size());
      ArrayNode differingMembers = node.putArray("apart");
      set.members().stream()
          .filter(member -> !member.reachable() || !member.inSync())
          .forEach(member -> differingMembers.add(member.name()));
    }
    return list;
  }

  /** Returns a top-level JSON document that describes one file set version. */
  static ObjectNode versionDocument(FileSetVersion version) {
    return JSON.objectNode().put("version", 1).setAll(versionJson(version));
  }

  /** Returns the fields of one file set version, for embedding in a larger document. */
  static ObjectNode versionJson(FileSetVersion version) {
    return JSON.objectNode()
        .put("number", version.number())
        .put("base", version.base())
        .put("author", version.author())
        .put("note", version.note())
        .put("at", formatTime(version.atMs()))
        .put("state", stateName(version))
        .put("why", version.why());
  }

  private static JsonNode versionJsonOrNull(@Nullable FileSetVersion version) {
    return version == null ? JSON.nullNode() : versionJson(version);
  }

  private static String stateName(FileSetVersion version) {
    return version.state().name().toLowerCase(Locale.ROOT);
  }

  private static String formatTime(long ms) {
    return Instant.ofEpochMilli(ms).toString();
  }
}
