package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FileSetVersionView;
import io.ssyncd.cli.response.FilesDiffResponse;
import io.ssyncd.cli.response.FilesDiffResponse.FileDiff;
import io.ssyncd.cli.response.FilesDismissResponse;
import io.ssyncd.cli.response.FilesDismissResponse.MemberDismissResult;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the control commands for file sets. */
final class FileSetHandlers {
  private static final Logger log = LoggerFactory.getLogger(FileSetHandlers.class);

  private static final int MAX_DIFF_FILES = 1000;

  /**
   * The maximum size of the operator's comment on a file set version. The size is limited because
   * the comment is stored in the Raft log.
   */
  private static final int MAX_NOTE_BYTES = 200;

  /**
   * The reasons for a rejection after which a retry may succeed: another change was published
   * first, or files are still being written.
   */
  private static final Set<RefusalReason> RETRYABLE_REASONS =
      Set.of(RefusalReason.CONFLICT, RefusalReason.BUSY);

  private final FileSets sets;

  /** Handles a request for a file set that is known to exist. */
  private interface Command {
    void handle(FileSetStatus set, ObjectNode request, ControlResponse reply)
        throws IOException,
            InterruptedException,
            FileSetRefusedException,
            LogUnavailableException,
            NotPermittedException;
  }

  FileSetHandlers(FileSets sets) {
    this.sets = sets;
  }

  Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "files-status", this::handleStatus,
        "files-dismiss", this::handleDismiss,
        "files-history", onNamedSet(this::handleHistory),
        "files-diff", onNamedSet(this::handleDiff),
        "files-write", onNamedSet(this::handleWrite),
        "files-restore", onNamedSet(this::handleRestore));
  }

  /** Looks up the file set that the request names, and converts a rejection into an exit code. */
  private ControlHandler onNamedSet(Command command) {
    return (request, reply) -> {
      String name = request.path("set").asText();
      Optional<FileSetStatus> found = findSet(name);
      if (found.isEmpty()) {
        reply.sendError(
            ExitCode.REFUSED,
            "there is no file set named "
                + name
                + ". Configured file sets: "
                + sets.status().stream()
                    .map(each -> each.set().name())
                    .collect(Collectors.joining(", ")));
        return;
      }
      try {
        command.handle(found.get(), request, reply);
      } catch (FileSetRefusedException e) {
        reply.sendError(
            RETRYABLE_REASONS.contains(e.reason()) ? ExitCode.TRY_AGAIN : ExitCode.REFUSED,
            String.valueOf(e.getMessage()));
      }
    };
  }

  private Optional<FileSetStatus> findSet(String name) {
    return sets.status().stream().filter(each -> each.set().name().equals(name)).findFirst();
  }

  /**
   * Handles {@code files-status}, which reports whether all members have the same files. By
   * default, the result is based on each member's last report. If the request asks for
   * verification, the files are scanned again.
   */
  private void handleStatus(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException {
    String name = request.path("set").asText("");
    List<FileSetStatus> wanted = new ArrayList<>(sets.status());
    if (!name.isEmpty()) {
      wanted.removeIf(status -> !status.set().name().equals(name));
      if (wanted.isEmpty()) {
        reply.sendError(
            ExitCode.REFUSED,
            "there is no file set named "
                + name
                + ". Run ssyncdctl files status to list the file sets");
        return;
      }
    }
    if (request.path("verify").asBoolean()) {
      try {
        for (int i = 0; i < wanted.size(); i++) {
          String each = wanted.get(i).set().name();
          wanted.set(
              i,
              awaitWhileSendingProgress(
                  sets.rescanOnReachableMembers(each),
                  () -> "all members are verifying the files of " + each,
                  reply));
        }
      } catch (FileSetRefusedException e) {
        reply.sendError(ExitCode.REFUSED, String.valueOf(e.getMessage()));
        return;
      }
    }
    FilesStatusResponse response = FilesStatusResponse.of(wanted);
    boolean equal = response.sets().stream().allMatch(FilesStatusResponse.FileSetStatusView::equal);
    reply.sendResult(equal ? ExitCode.OK : ExitCode.REFUSED, response);
  }

  /**
   * Handles {@code files-dismiss}, which marks conflict copies as resolved. A conflict copy is a
   * locally edited file that ssyncd saved before overwriting it. Unlike the other file set
   * commands, this command also works on a member that does not hold the file set.
   */
  private void handleDismiss(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException {
    String set = request.path("set").asText();
    List<ConflictDismissalResult> results;
    try {
      results =
          awaitWhileSendingProgress(
              sets.dismissConflictCopies(set),
              () ->
                  "waiting for the members to dismiss their conflict copies (saved local edits that"
                      + " were overwritten)",
              reply);
    } catch (FileSetRefusedException | IllegalArgumentException e) {
      reply.sendError(ExitCode.REFUSED, String.valueOf(e.getMessage()));
      return;
    }
    List<MemberDismissResult> members =
        results.stream()
            .map(
                each ->
                    new MemberDismissResult(
                        each.member(), each.conflictCopyCount(), Optional.ofNullable(each.error())))
            .toList();
    boolean complete = results.stream().allMatch(each -> each.error() == null);
    reply.sendResult(
        complete ? ExitCode.OK : ExitCode.TRY_AGAIN, new FilesDismissResponse(set, members));
  }

  /**
   * Handles {@code files-history}, which lists the versions of a file set, or only the versions
   * that changed one path.
   */
  private void handleHistory(FileSetStatus set, ObjectNode request, ControlResponse reply)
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
    Map<Long, TreeEntry> entries = new HashMap<>();
    for (FileSetVersion version : versions) {
      Manifest tree =
          awaitWhileSendingProgress(
              sets.manifest(fileSetName, Long.toString(version.number())),
              () -> "reading version " + version.number(),
              reply);
      tree.entries().stream()
          .filter(entry -> entry.path().equals(path))
          .findFirst()
          .ifPresent(entry -> entries.put(version.number(), entry));
    }
    // Compare the file with the same file in the preceding version. If the preceding version is no
    // longer retained, treat the file as new.
    return versions.stream()
        .filter(
            each -> TreeDiff.entriesDiffer(entries.get(each.base()), entries.get(each.number())))
        .toList();
  }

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
  private void handleDiff(FileSetStatus set, ObjectNode request, ControlResponse reply)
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
    for (TreeDiff.Change change : changes.subList(0, Math.min(MAX_DIFF_FILES, changes.size()))) {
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
    return awaitWhileSendingProgress(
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

  private void handleWrite(FileSetStatus set, ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          FileSetRefusedException,
          LogUnavailableException,
          NotPermittedException {
    String note = request.path("note").asText("");
    if (note.getBytes(StandardCharsets.UTF_8).length > MAX_NOTE_BYTES) {
      throw new IllegalArgumentException(
          "the note must not be longer than " + MAX_NOTE_BYTES + " bytes");
    }
    boolean dryRun = request.path("dryRun").asBoolean();
    CompletableFuture<FileSetVersion> publication =
        sets.publish(
            set.set().name(),
            parseSourceDirectory(request, reply.clientCredentials()),
            note,
            dryRun,
            request.path("force").asBoolean());
    awaitPublicationAndReply(set, publication, dryRun, reply);
  }

  /**
   * Returns the directory given with {@code --from}. Only root may use the option, because the
   * daemon reads the directory with its own privileges (usually root's) and publishes the contents
   * to all members.
   */
  private static Optional<Path> parseSourceDirectory(
      ObjectNode request, ControlClientCredentials credentials)
      throws NotPermittedException, FileSetRefusedException {
    if (!request.hasNonNull("from")) {
      return Optional.empty();
    }
    if (!credentials.isRootOrDaemonUser()) {
      throw new NotPermittedException(
          "only root may use --from, because that option can publish any directory that the"
              + " daemon can read. Omit --from to publish the file set's own directory");
    }
    try {
      Path from = Path.of(request.path("from").asText());
      if (from.isAbsolute()) {
        if (!Files.isDirectory(from)) {
          throw new FileSetRefusedException(
              RefusalReason.SHRUNK,
              from
                  + " is not a directory that the daemon can access. The systemd unit hides /home"
                  + " and /root from the daemon");
        }
        return Optional.of(from);
      }
    } catch (InvalidPathException e) {
      throw new IllegalArgumentException("--from is not a valid path: " + e.getReason(), e);
    }
    throw new IllegalArgumentException("--from must be an absolute path");
  }

  private void handleRestore(FileSetStatus set, ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    String name = set.set().name();
    if (request.path("lastKnown").asBoolean()) {
      FileSetVersion written =
          awaitWhileSendingProgress(
              sets.installLastLocallyStoredVersion(name),
              () ->
                  "restoring the file set's directory from the newest version stored on this"
                      + " member",
              reply);
      reply.sendResult(
          ExitCode.OK,
          new FilesPublishResponse(1, FileSetVersionView.of(written), name, "last-known"));
      return;
    }
    long version = request.path("number").asLong();
    if (version < 0) {
      throw new IllegalArgumentException(
          "the version must be a number that ssyncdctl files history lists");
    }
    awaitPublicationAndReply(
        set, sets.republishEarlierVersion(name, version), /* dryRun= */ false, reply);
  }

  /**
   * Waits until a new file set version has been distributed to the members or has been rejected,
   * and sends the outcome to the client.
   */
  private void awaitPublicationAndReply(
      FileSetStatus statusBeforePublication,
      CompletableFuture<FileSetVersion> publication,
      boolean dryRun,
      ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    String name = statusBeforePublication.set().name();
    FileSetVersion outcome =
        awaitWhileSendingProgress(publication, () -> describeProgress(name), reply);
    String result = publishOutcomeName(statusBeforePublication.current(), outcome, dryRun);
    boolean succeeded = !result.equals("dropped") && !result.equals("back");
    reply.sendResult(
        succeeded ? ExitCode.OK : ExitCode.REFUSED,
        new FilesPublishResponse(1, FileSetVersionView.of(outcome), name, result));
  }

  /**
   * Returns the outcome of publishing a file set version, for the JSON field {@code result}: {@code
   * live} (installed), {@code unchanged}, {@code dry-run}, {@code dropped} (refused) or {@code
   * back} (rolled back).
   */
  private static String publishOutcomeName(
      @Nullable FileSetVersion versionBeforePublishing,
      FileSetVersion resultingVersion,
      boolean dryRun) {
    return switch (resultingVersion.state()) {
      case DROPPED ->
          dryRun && (resultingVersion.why() == null || resultingVersion.why().isEmpty())
              ? "dry-run"
              : "dropped";
      case BACK -> "back";
      case STAGED, LIVE, PROVEN ->
          versionBeforePublishing != null
                  && versionBeforePublishing.number() == resultingVersion.number()
              ? "unchanged"
              : "live";
    };
  }

  /**
   * Returns a progress message for the distribution of a new file set version. The message names
   * the current stage and the members that have not finished.
   */
  private String describeProgress(String name) {
    FileSetStatus status = findSet(name).orElse(null);
    if (status == null || status.versionBeingRolledOut() == null) {
      return "reading the files";
    }
    List<String> pendingMembers =
        status.members().stream()
            .filter(member -> member.reachable() && !member.mismatchReason().isEmpty())
            .map(member -> member.name() + " (" + member.mismatchReason() + ")")
            .toList();
    String stage =
        switch (status.versionBeingRolledOut().state()) {
          case STAGED -> "members are fetching and checking the new version of the file set";
          case LIVE -> "members are reloading their services one at a time";
          default -> "the change to the file set is complete";
        };
    return pendingMembers.isEmpty() ? stage : stage + ": " + String.join("; ", pendingMembers);
  }

  /**
   * Waits until the operation completes. The operation continues even if the client disconnects.
   *
   * @throws FileSetRefusedException if the operation was rejected
   * @throws LogUnavailableException if the operation is temporarily impossible
   * @throws IOException if the client has disconnected
   */
  private static <T> T awaitWhileSendingProgress(
      CompletableFuture<T> operation, Supplier<String> progress, ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    try {
      return ClusterResponseWaiter.awaitWithProgress(operation, progress, reply);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof FileSetRefusedException refused) {
        throw refused;
      }
      throw ClusterResponseWaiter.rethrowOrWrap(e, "a file set command failed unexpectedly");
    }
  }
}
