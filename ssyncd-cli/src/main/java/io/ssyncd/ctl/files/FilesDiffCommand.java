package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesDiffResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.FilesDiffText;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl files diff}, which compares local files with a version or another
 * member.
 */
@Command(
    name = "diff",
    description = {
      "Compares local files with a published version or another member.",
      "A plus marks lines that only this host has, and a minus marks lines that this host lacks."
          + " The content of private files (readable only by their owner) is hidden."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files diff haproxy        show unpublished edits",
      "  ssyncdctl files diff haproxy lb2    compare with the files on lb2",
      "  ssyncdctl files diff haproxy 1042   compare with version 1042",
      "",
      "Exit codes: 0 the files are equal; 65 they differ; 75 the member does not",
      "respond; 77 only root may use --reveal."
    })
final class FilesDiffCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
  private String set = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "MEMBER|VERSION",
      description =
          "The member, or the number of a published version, to compare this host's files with"
              + " (default: the file set's current version).")
  private Optional<String> memberOrVersion = Optional.empty();

  @Option(
      names = "--reveal",
      description = "Also show the content of private files, such as keys. Requires root.")
  private boolean reveal;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("files-diff").put("set", set).put("reveal", reveal);
    memberOrVersion.ifPresent(other -> request.put("of", other));
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "comparing"),
        FilesDiffResponse.class,
        FilesDiffText::format);
  }
}
