package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.FileSetText;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl files restore}, which rolls a file set back to an earlier version.
 */
@Command(
    name = "restore",
    description = {
      "Rolls a file set back to an earlier version on all members.",
      "Each member validates the restored files and reloads the service that uses them. On a"
          + " terminal, the command asks for confirmation first."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files restore haproxy                restore the previous version",
      "  ssyncdctl files restore haproxy 1042           restore version 1042",
      "  ssyncdctl files restore haproxy --last-known   roll back on this host only",
      "",
      "Exit codes: 0 the files are in use; 65 a member refused the files; 75 there is",
      "no quorum, or another version of the file set was published first."
    })
final class FilesRestoreCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
  private String set = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "VERSION",
      description =
          "A version number from ssyncdctl files history (default: the version before the file"
              + " set's current one).")
  private Optional<Long> version = Optional.empty();

  @Option(
      names = "--last-known",
      description =
          "Restore the newest version of the file set that this host has stored, and leave the"
              + " other members unchanged. Works without a quorum.")
  private boolean lastKnown;

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  protected int run(CliContext context) throws ControlException {
    if (lastKnown && version.isPresent()) {
      throw usageError(
          "--last-known restores the newest version of the file set that this host has stored, so"
              + " omit VERSION");
    }
    String versionLabel = version.map(number -> "version " + number).orElse("the previous version");
    String question =
        lastKnown
            ? "Replace this host's files of " + set + " with the newest locally stored version?"
            : "Replace the files of " + set + " on all members with " + versionLabel + "?";
    if (!yes && !context.confirm(question, "Cancelled. Nothing was restored.")) {
      return 0;
    }
    ObjectNode request =
        CliContext.newRequest("files-restore").put("set", set).put("lastKnown", lastKnown);
    version.ifPresent(number -> request.put("number", number));
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "restoring " + set),
        FilesPublishResponse.class,
        FileSetText::formatPublishResult);
  }
}
