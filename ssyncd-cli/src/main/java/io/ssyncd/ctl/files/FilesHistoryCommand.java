package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.FileSetText;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl files history}, which lists the versions of a file set. */
@Command(
    name = "history",
    description = "Lists the versions of a file set with author, time and outcome.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files history haproxy",
      "  ssyncdctl files history haproxy certs/shop.pem   list changes to one file",
      "",
      "Exit codes: 0 success; 1 no stored version has the file; 65 no such file set."
    })
final class FilesHistoryCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
  private String set = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "PATH",
      description =
          "List only versions that changed this file or directory. The path is relative to the file"
              + " set's directory.")
  private Optional<String> path = Optional.empty();

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("files-history").put("set", set);
    path.ifPresent(file -> request.put("path", file));
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "reading versions"),
        FilesHistoryResponse.class,
        FileSetText::formatHistory);
  }
}
