package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSets;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Handles {@code files-status}, which reports whether all members have the same files. By default,
 * the result is based on each member's last report. If the request asks for verification, the files
 * are scanned again.
 */
public final class FileSetStatusHandler implements ControlHandler {
  private final FileSets sets;

  FileSetStatusHandler(FileSets sets) {
    this.sets = sets;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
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
              FileSetOperationProgressReporter.awaitWhileSendingProgress(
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
}
