package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.IOException;
import java.util.Map;

/** Responds to file set commands with an error when no file sets are configured. */
public final class FileSetsNotConfiguredHandler implements ControlHandler {
  public static Map<String, ControlHandler> handlersByName() {
    ControlHandler none = new FileSetsNotConfiguredHandler();
    return Map.of(
        "files-status", none,
        "files-history", none,
        "files-diff", none,
        "files-write", none,
        "files-dismiss", none,
        "files-restore", none);
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply) throws IOException {
    reply.sendError(
        ExitCode.CONFIGURATION,
        "no file sets are configured. Add ssyncd.files.sets.NAME { path = ... } on all members, and"
            + " restart them one at a time");
  }
}
