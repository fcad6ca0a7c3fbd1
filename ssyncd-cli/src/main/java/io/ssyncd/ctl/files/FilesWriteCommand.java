package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.FileSetText;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl files write}, which publishes local files as a new version of a file
 * set.
 */
@Command(
    name = "write",
    description = {
      "Publishes this host's copy of a file set to reachable members.",
      "Every member validates the files first. Then the members reload the service that uses the"
          + " files, one member at a time. If one member fails, all roll back. Use this command for"
          + " the first version of a file set. Later edits are published automatically, unless the"
          + " file set has the setting collect = by-hand. Publishing continues if you interrupt the"
          + " command."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files write --dry-run haproxy",
      "  ssyncdctl files write haproxy --note \"new certificate\"",
      "  ssyncdctl files write haproxy --from /srv/haproxy.new",
      "",
      "Exit codes: 0 the files are in use; 65 a member refused the files; 75 there is",
      "no quorum, another version was published first, or a file is still being",
      "written; 77 only root may use --from."
    })
final class FilesWriteCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
  private String set = "";

  @Option(
      names = "--from",
      paramLabel = "DIR",
      description =
          "Publish the files in DIR instead of the file set's own directory. The files in use stay"
              + " unchanged until all members have accepted the new ones.")
  private Optional<Path> from = Optional.empty();

  @Option(
      names = "--note",
      paramLabel = "TEXT",
      description = "A comment that ssyncdctl files history shows for this version.")
  private String note = "";

  @Option(
      names = "--dry-run",
      description = "Make all members check the files, but change nothing.")
  private boolean dryRun;

  @Option(
      names = "--force",
      description = "Publish even if more than half of the files have been deleted.")
  private boolean force;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("files-write").put("set", set).put("note", note);
    request.put("dryRun", dryRun).put("force", force);
    from.ifPresent(dir -> request.put("from", dir.toAbsolutePath().normalize().toString()));
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "publishing " + set),
        FilesPublishResponse.class,
        FileSetText::formatPublishResult);
  }
}
