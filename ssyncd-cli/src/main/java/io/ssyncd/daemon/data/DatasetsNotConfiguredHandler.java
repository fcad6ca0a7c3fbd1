package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.IOException;
import java.util.Map;

/** Responds to dataset commands with an error when no datasets are configured. */
public final class DatasetsNotConfiguredHandler implements ControlHandler {
  /** Every dataset command responds with an error. */
  public static Map<String, ControlHandler> handlersByName() {
    ControlHandler none = new DatasetsNotConfiguredHandler();
    return Map.of(
        "data-status", none,
        "data-start", none,
        "data-snapshot", none,
        "data-pull", none,
        "data-drop", none);
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply) throws IOException {
    reply.sendError(
        ExitCode.CONFIGURATION,
        "no datasets are configured. Add ssyncd.data.sets.NAME { zfs = ..., copies = ... } on all"
            + " members, and restart them one at a time");
  }
}
