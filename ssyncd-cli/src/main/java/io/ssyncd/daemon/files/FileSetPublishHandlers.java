package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FileSetVersionView;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Handles {@code files-write} and {@code files-restore}, which publish a version of a file set to
 * all members.
 */
final class FileSetPublishHandlers {
  /**
   * The maximum size of the operator's comment on a file set version. The size is limited because
   * the comment is stored in the Raft log.
   */
  private static final int MAX_NOTE_BYTES = 200;

  private final FileSets sets;

  FileSetPublishHandlers(FileSets sets) {
    this.sets = sets;
  }

  Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "files-write", new PublishHandler(sets), "files-restore", new RestoreHandler(sets));
  }

  private static final class PublishHandler extends SingleFileSetHandler {
    PublishHandler(FileSets sets) {
      super(sets);
    }

    @Override
    void handleFileSetRequest(FileSetStatus set, ObjectNode request, ControlResponse reply)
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
      awaitPublicationAndReply(sets, set, publication, dryRun, reply);
    }

    /**
     * Returns the directory given with {@code --from}. Only root may use the option, because the
     * daemon reads the directory with its own privileges (usually root's) and publishes the
     * contents to all members.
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
                FileSetRefusedException.RefusalReason.SHRUNK,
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
  }

  private static final class RestoreHandler extends SingleFileSetHandler {
    RestoreHandler(FileSets sets) {
      super(sets);
    }

    @Override
    void handleFileSetRequest(FileSetStatus set, ObjectNode request, ControlResponse reply)
        throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
      String name = set.set().name();
      if (request.path("lastKnown").asBoolean()) {
        FileSetVersion written =
            FileSetOperationProgressReporter.awaitWhileSendingProgress(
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
          sets, set, sets.republishEarlierVersion(name, version), /* dryRun= */ false, reply);
    }
  }

  /**
   * Waits until a new file set version has been distributed to the members or has been rejected,
   * and sends the outcome to the client.
   */
  private static void awaitPublicationAndReply(
      FileSets sets,
      FileSetStatus statusBeforePublication,
      CompletableFuture<FileSetVersion> publication,
      boolean dryRun,
      ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    String name = statusBeforePublication.set().name();
    FileSetVersion outcome =
        FileSetOperationProgressReporter.awaitWhileSendingProgress(
            publication,
            () -> FileSetOperationProgressReporter.describeProgress(sets, name),
            reply);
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
  static String publishOutcomeName(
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
}
