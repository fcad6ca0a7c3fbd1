package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.view.FileSetText;
import java.time.Instant;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl files status}, which shows whether all members have a file set's
 * current version.
 */
@Command(
    name = "status",
    description = "Shows whether every member has a file set's current version.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files status",
      "  ssyncdctl files status --verify haproxy",
      "",
      "Exit codes: 0 all members are equal; 65 members differ, or no such file set; 75",
      "a member does not respond; 78 no file sets are configured."
    })
final class FilesStatusCommand extends BaseCommand {

  @Parameters(
      index = "0",
      arity = "0..1",
      paramLabel = "SET",
      description = "The name of the file set (default: all file sets).")
  private Optional<String> set = Optional.empty();

  @Option(
      names = "--verify",
      description = "Make all reachable members read every file again before the comparison.")
  private boolean verify;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("files-status").put("verify", verify);
    set.ifPresent(name -> request.put("set", name));
    DaemonResponse response = context.sendRequestAndShowProgress(request, "comparing");
    return context.printResponse(
        response,
        FilesStatusResponse.class,
        result -> FileSetText.formatStatus(result, Instant.now()));
  }
}
