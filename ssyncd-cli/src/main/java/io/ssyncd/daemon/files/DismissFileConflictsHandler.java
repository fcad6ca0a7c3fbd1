package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesDismissResponse;
import io.ssyncd.cli.response.FilesDismissResponse.MemberDismissResult;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSets;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Handles {@code files-dismiss}, which marks conflict copies as resolved. A conflict copy is a
 * locally edited file that ssyncd saved before overwriting it. Unlike the other file set commands,
 * this command also works on a member that does not hold the file set.
 */
public final class DismissFileConflictsHandler implements ControlHandler {
  private final FileSets sets;

  DismissFileConflictsHandler(FileSets sets) {
    this.sets = sets;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException {
    String set = request.path("set").asText();
    List<ConflictDismissalResult> results;
    try {
      results =
          FileSetOperationProgressReporter.awaitWhileSendingProgress(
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
}
