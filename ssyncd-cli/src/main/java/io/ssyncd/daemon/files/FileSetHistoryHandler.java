package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FileSetVersionView;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Manifest;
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
final class FileSetHistoryHandler extends SingleFileSetHandler {
  FileSetHistoryHandler(FileSets sets) {
    super(sets);
  }

  @Override
  void handleFileSetRequest(FileSetStatus set, ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    String name = set.set().name();
    String path = request.path("path").asText("");
    List<FileSetVersion> versions = sets.history(name);
    if (!path.isEmpty()) {
      versions = findVersionsInWhichFileChanged(name, path, versions, reply);
    }
    FilesHistoryResponse result =
        new FilesHistoryResponse(
            1,
            name,
            path,
            Optional.ofNullable(set.current()).map(FileSetVersion::number),
            versions.stream().map(FileSetVersionView::of).toList());
    reply.sendResult(
        versions.isEmpty() && !path.isEmpty() ? ExitCode.NOT_FOUND : ExitCode.OK, result);
  }

  /**
   * Returns the file set versions in which the given path differs from the preceding version.
   * Refused and dry-run versions are omitted, because they were never installed.
   */
  private List<FileSetVersion> findVersionsInWhichFileChanged(
      String fileSetName, String path, List<FileSetVersion> allVersions, ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    List<FileSetVersion> versions =
        allVersions.stream()
            .filter(version -> version.state() != FileSetVersion.RolloutState.DROPPED)
            .toList();
    Map<Long, Optional<TreeEntry>> entries = new HashMap<>();
    entries.put(0L, Optional.empty());
    for (FileSetVersion version : versions) {
      Manifest tree =
          FileSetOperationProgressReporter.awaitWhileSendingProgress(
              sets.manifest(fileSetName, Long.toString(version.number())),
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
              // Compare the file with the same file in the preceding version. If the preceding
              // version is no longer retained, treat the file as new.
              Optional<TreeEntry> before = entries.getOrDefault(version.base(), Optional.empty());
              return TreeDiff.entriesDiffer(before.orElse(null), now.orElse(null));
            })
        .toList();
  }
}
