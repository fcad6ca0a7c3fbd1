package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesDismissResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.FileSetText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl files dismiss}, which clears the warning that ssyncd overwrote
 * locally edited files and saved copies of them.
 */
@Command(
    name = "dismiss",
    description = {
      "Clears the files-displaced warning of a file set on all members.",
      "That warning reports local edits that were overwritten and saved as conflict copies. The"
          + " copies stay in .ssyncd/aside. The file set's keep setting decides when ssyncd deletes"
          + " the oldest copies."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files dismiss haproxy   run after you review the conflict copies",
      "",
      "Exit codes: 0 dismissed, or nothing to dismiss; 65 no such file set; 75 a",
      "member with conflict copies did not respond."
    })
final class FilesDismissCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The file set.")
  private String set = "";

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("files-dismiss").put("set", set);
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "dismissing " + set),
        FilesDismissResponse.class,
        FileSetText::formatDismissResult);
  }
}
