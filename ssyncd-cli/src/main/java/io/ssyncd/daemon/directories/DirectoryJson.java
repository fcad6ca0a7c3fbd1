package io.ssyncd.daemon.directories;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.metrics.DirectoryMetricsCollector;
import io.ssyncd.directories.Directories;
import io.ssyncd.directories.DirectoryStatus;
import io.ssyncd.directories.KeptFile;
import java.util.List;
import java.util.Locale;

/** Formats shared directories as JSON, as specified in docs/reference/json.md. */
final class DirectoryJson {
  private DirectoryJson() {}

  /** The result appears on the public status page, so it contains no path and no free text. */
  static ArrayNode summaries(List<DirectoryStatus> all) {
    ArrayNode list = JsonNodeFactory.instance.arrayNode();
    all.forEach(each -> putSummary(each, list.addObject()));
    return list;
  }

  private static ObjectNode putSummary(DirectoryStatus status, ObjectNode to) {
    return to.put("name", status.name())
        .put("state", DirectoryMetricsCollector.stateName(status.state()))
        .put("receiveOnly", status.receiveOnly())
        .put("files", status.files())
        .put("bytes", status.bytes())
        .put("scanning", status.scanning())
        .put("unpublished", status.unpublished())
        .put("toFetch", status.toFetch())
        .put("lagSeconds", status.lag().toSeconds())
        .put("held", status.held())
        .put("conflicts", status.conflicts())
        .put("failed", status.failed());
  }

  static ObjectNode status(List<DirectoryStatus> all, boolean withFileNames) {
    ObjectNode document = JsonNodeFactory.instance.objectNode().put("version", 1);
    ArrayNode sets = document.putArray("sets");
    for (DirectoryStatus status : all) {
      ObjectNode to =
          putSummary(status, sets.addObject())
              .put("path", status.path().toString())
              .put("reason", status.reason())
              .put("entries", status.entries())
              .put("trashFiles", status.trashFiles())
              .put("trashBytes", status.trashBytes())
              .put("trashDropped", status.trashDropped())
              .put("watches", status.watches())
              .put("unwatched", status.unwatched())
              .put("open", status.open())
              .put("fetchedBytes", status.fetchedBytes());
      ArrayNode failures = to.putArray("failures");
      ArrayNode open = to.putArray("openExamples");
      if (withFileNames) {
        for (DirectoryStatus.Failure each : status.failures()) {
          failures.addObject().put("path", each.path()).put("reason", each.reason());
        }
        status.openExamples().forEach(open::add);
      }
      ArrayNode peers = to.putArray("peers");
      for (DirectoryStatus.Peer peer : status.peers()) {
        peers
            .addObject()
            .put("name", peer.name())
            .put("error", peer.error())
            .put("failingSeconds", peer.failingFor().toSeconds())
            .put("toFetch", peer.toFetch())
            .put("settingsDiffer", peer.settingsDiffer());
      }
    }
    return document;
  }

  static ObjectNode listing(String name, Directories.Listing listing) {
    ObjectNode document = newDocument(name, listing.problems());
    ArrayNode files = document.put("truncated", listing.truncated()).putArray("files");
    for (KeptFile file : listing.files()) {
      files
          .addObject()
          .put("id", file.id())
          .put("path", file.path())
          .put("reason", file.reason().name().toLowerCase(Locale.ROOT))
          .put("member", file.member())
          .put("keptAt", file.keptAt().toString())
          .put("size", file.size())
          .put("modified", file.modified().toString())
          .put("location", file.location());
    }
    return document;
  }

  static ObjectNode result(String name, Directories.Result result) {
    return newDocument(name, result.problems()).put("count", result.count());
  }

  static ObjectNode comparison(String name, boolean quick, Directories.Comparison comparison) {
    ObjectNode document =
        newDocument(name, comparison.problems())
            .put("quick", quick)
            .put("equal", comparison.differences().isEmpty() && comparison.problems().isEmpty());
    comparison.entries().forEach(document.putObject("entries")::put);
    ArrayNode differences = document.putArray("differences");
    for (Directories.Difference each : comparison.differences()) {
      ObjectNode members = differences.addObject().put("path", each.path()).putObject("members");
      each.descriptions().forEach(members::put);
    }
    return document;
  }

  private static ObjectNode newDocument(String name, List<String> problems) {
    ObjectNode document = JsonNodeFactory.instance.objectNode().put("version", 1).put("set", name);
    problems.forEach(document.putArray("problems")::add);
    return document;
  }
}
