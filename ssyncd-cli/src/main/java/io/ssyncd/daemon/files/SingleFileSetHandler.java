package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSets;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Base class for commands that act on the one file set named in the request. Converts a rejection
 * into an exit code.
 */
public abstract class SingleFileSetHandler implements ControlHandler {
  /**
   * The reasons for a rejection after which a retry may succeed: another change was published
   * first, or files are still being written.
   */
  private static final Set<RefusalReason> RETRYABLE_REASONS =
      Set.of(RefusalReason.CONFLICT, RefusalReason.BUSY);

  final FileSets sets;

  SingleFileSetHandler(FileSets sets) {
    this.sets = sets;
  }

  /**
   * Handles a request for a file set that is known to exist.
   *
   * @throws FileSetRefusedException if the request is rejected; the message gives the reason
   */
  abstract void handleFileSetRequest(FileSetStatus set, ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          FileSetRefusedException,
          LogUnavailableException,
          NotPermittedException;

  @Override
  public final void handle(ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          UnknownFarmException,
          LogUnavailableException,
          NotPermittedException {
    String name = request.path("set").asText();
    Optional<FileSetStatus> found =
        sets.status().stream().filter(each -> each.set().name().equals(name)).findFirst();
    if (found.isEmpty()) {
      reply.sendError(
          ExitCode.REFUSED,
          "there is no file set named "
              + name
              + ". Configured file sets: "
              + sets.status().stream()
                  .map(each -> each.set().name())
                  .collect(Collectors.joining(", ")));
      return;
    }
    try {
      handleFileSetRequest(found.get(), request, reply);
    } catch (FileSetRefusedException e) {
      reply.sendError(
          RETRYABLE_REASONS.contains(e.reason()) ? ExitCode.TRY_AGAIN : ExitCode.REFUSED,
          String.valueOf(e.getMessage()));
    }
  }
}
