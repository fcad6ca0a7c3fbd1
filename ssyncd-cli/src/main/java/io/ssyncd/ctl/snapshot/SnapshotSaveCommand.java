package io.ssyncd.ctl.snapshot;

import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.SnapshotResponses.Chunk;
import io.ssyncd.cli.response.SnapshotResponses.SaveResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TerminalProgressLine;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl snapshot save}, which saves the replicated state to a file. The
 * command writes a temporary file with mode 0600, syncs it to disk and verifies it. It then renames
 * the file atomically.
 */
@Command(
    name = "save",
    description = {
      "Saves the replicated state to a file on this host.",
      "The file is a consistent copy at one log index. Only you can read it, because it contains"
          + " session keys."
    },
    footer = {
      "",
      "If the cluster holds secret session keys, only root and the group in",
      "control.secrets may save a snapshot.",
      "",
      "Examples:",
      "  ssyncdctl snapshot save /root/before-the-move",
      "  ssyncdctl snapshot save /root/survivor --allow-stale",
      "",
      "Exit codes: 0 saved; 73 the file already exists or cannot be created; 75 no",
      "quorum and no --allow-stale, or no state to save; 77 permission denied."
    })
final class SnapshotSaveCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "FILE", description = "The file to create.")
  private Path file = Path.of("");

  @Option(names = "--force", description = "Replace FILE if it exists.")
  private boolean force;

  @Option(
      names = "--allow-stale",
      description =
          "Without a quorum, save what this member has instead of failing. The file may then lack"
              + " the latest changes.")
  private boolean allowStale;

  @Override
  protected int run(CliContext context) throws ControlException {
    Path target = file.toAbsolutePath();
    if (!force && Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
      throw new ControlException(
          ExitCode.CANNOT_CREATE, "exists", file + " already exists. Use --force to replace it.");
    }
    Path temporaryFile = null;
    try {
      // Files.createTempFile makes the file readable only by its owner.
      temporaryFile =
          Files.createTempFile(
              Objects.requireNonNull(target.getParent()), target.getFileName() + ".", ".part");
      DaemonResponse response = downloadSnapshot(context, temporaryFile);
      var unused = SavedSnapshotFile.readOrThrowIoException(temporaryFile, record -> {});
      Files.move(
          temporaryFile,
          target,
          StandardCopyOption.ATOMIC_MOVE,
          StandardCopyOption.REPLACE_EXISTING);
      AtomicFile.syncDirectory(Objects.requireNonNull(target.getParent()));
      context.warnIfReplicaMayBeBehind(response);
      if (context.isJsonOutput()) {
        context.printJson(response.result());
      } else {
        context.printNotice(
            "saved "
                + SavedSnapshotFile.summarizeSnapshot(response.as(SaveResponse.class).header())
                + " to "
                + file);
      }
      return response.exitCode();
    } catch (IOException e) {
      throw toControlException(e);
    } finally {
      deleteTemporaryFile(temporaryFile);
    }
  }

  private DaemonResponse downloadSnapshot(CliContext context, Path targetFile)
      throws ControlException, IOException {
    try (FileChannel channel = FileChannel.open(targetFile, StandardOpenOption.WRITE);
        OutputStream out = Channels.newOutputStream(channel);
        TerminalProgressLine progress = context.startProgress("saving")) {
      IOException[] failed = new IOException[1];
      DaemonResponse response =
          context.sendRequest(
              CliContext.newRequest("snapshot-save").put("allowStale", allowStale),
              item -> {
                try {
                  if (failed[0] == null) {
                    out.write(ResponseJson.read(item, Chunk.class).data().binaryValue());
                    progress.setDetail(channel.position() / 1024 + " KiB");
                  }
                } catch (IOException e) {
                  failed[0] = e;
                }
              });
      if (failed[0] != null) {
        throw failed[0];
      }
      channel.force(true);
      return response;
    }
  }

  private ControlException toControlException(IOException e) {
    if (e instanceof AccessDeniedException) {
      return new ControlException(
          ExitCode.NO_PERMISSION,
          "no-permission",
          "Cannot create " + file + ": permission denied.");
    }
    String reason =
        e instanceof NoSuchFileException ? "the directory does not exist" : ErrorText.reason(e);
    return new ControlException(
        ExitCode.CANNOT_CREATE, "cannot-create", "Cannot create " + file + ": " + reason + ".");
  }

  private static void deleteTemporaryFile(@Nullable Path temporaryFile) {
    try {
      if (temporaryFile != null) {
        Files.deleteIfExists(temporaryFile);
      }
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(
          "cannot remove the temporary file " + temporaryFile, e);
    }
  }
}
