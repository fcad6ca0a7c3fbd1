package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesDiffResponse;
import io.ssyncd.cli.response.FilesDiffResponse.FileDiff;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles {@code files-diff}, which compares this host's files with a published version or with
 * another member. The client's access role decides which files' contents it sees:
 *
 * <ul>
 *   <li>Read-only clients ({@code control.viewers}) see world-readable files.
 *   <li>All other clients see world-readable and group-readable files.
 *   <li>With {@code --reveal}, root and the daemon's user see all files.
 * </ul>
 */
final class FileSetDiffHandler extends SingleFileSetHandler {
  private static final Logger log = LoggerFactory.getLogger(FileSetDiffHandler.class);

  private static final int MAX_FILES = 1000;

  FileSetDiffHandler(FileSets sets) {
    super(sets);
  }

  @Override
  void handleFileSetRequest(FileSetStatus set, ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          FileSetRefusedException,
          LogUnavailableException,
          NotPermittedException {
    String name = set.set().name();
    ControlClientCredentials access = reply.clientCredentials();
    boolean reveal = request.path("reveal").asBoolean();
    if (reveal && !access.isRootOrDaemonUser()) {
      throw new NotPermittedException(
          "only root may use --reveal, because it shows the contents of private files");
    }
    if (reveal) {
      log.info(
          "File set {}: ssyncdctl files diff --reveal showed private file contents to user {}.",
          name,
          access.user());
    }
    String baseline = resolveBaseline(request.path("of").asText(""), set.current());
    Manifest before = baseline.isEmpty() ? Manifest.EMPTY : readManifest(name, baseline, reply);
    Manifest live = readManifest(name, "", reply);
    int readers =
        access.role() == ControlAccessRole.VIEWERS
            ? EffectiveReadPermissions.OTHERS
            : EffectiveReadPermissions.GROUP | EffectiveReadPermissions.OTHERS;
    FileContentDiff lines =
        new FileContentDiff(sets, set.set(), before, live, reveal ? 0 : readers);
    List<TreeDiff.Change> changes = TreeDiff.findChanges(before, live);
    // Separately list the local files that cannot be replicated now, such as files that are still
    // being written. The comparison above misses edits to these files, because the local file list
    // ("live") still describes them as they were last replicated.
    List<UnpublishablePath> withheld = sets.unpublishablePaths().getOrDefault(name, List.of());
    boolean equal = changes.isEmpty() && withheld.isEmpty();
    List<FileDiff> files = new ArrayList<>();
    for (TreeDiff.Change change : changes.subList(0, Math.min(MAX_FILES, changes.size()))) {
      files.add(
          new FileDiff(
              change.path(),
              change.changeType(),
              change.changedAttributes(),
              entryJson(change.before()),
              entryJson(change.after()),
              lines.diffIfAllowed(change)));
    }
    reply.sendResult(
        equal ? ExitCode.OK : ExitCode.REFUSED,
        new FilesDiffResponse(
            1,
            name,
            baseline,
            equal ? "equal" : "differs",
            changes.size() - files.size(),
            withheld.isEmpty()
                ? Optional.empty()
                : Optional.of(UnpublishablePath.describe(withheld)),
            files));
  }

  /**
   * Returns the version number or member name to compare the local files with. The default is the
   * current version's number, or an empty string if no version has been published.
   */
  private static String resolveBaseline(
      String requestedMemberOrVersion, @Nullable FileSetVersion current) {
    return !requestedMemberOrVersion.isEmpty() || current == null
        ? requestedMemberOrVersion
        : Long.toString(current.number());
  }

  private Manifest readManifest(String fileSetName, String memberOrVersion, ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    return FileSetOperationProgressReporter.awaitWhileSendingProgress(
        sets.manifest(fileSetName, memberOrVersion),
        () -> "reading " + (memberOrVersion.isEmpty() ? "the local files" : memberOrVersion),
        reply);
  }

  private static JsonNode entryJson(@Nullable TreeEntry entry) {
    return entry == null
        ? JsonNodeFactory.instance.nullNode()
        : JsonNodeFactory.instance
            .objectNode()
            .put("type", entry.type().name().toLowerCase(Locale.ROOT))
            .put("mode", "%04o".formatted(entry.mode()))
            .put("owner", entry.owner())
            .put("group", entry.group())
            .put("size", entry.size())
            .put("target", entry.target());
  }
}
