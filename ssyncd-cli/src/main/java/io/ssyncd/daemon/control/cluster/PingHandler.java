package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.PingResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.IOException;
import java.util.Optional;

/** Handles the {@code ping} request by returning the daemon's process ID. */
public final class PingHandler implements ControlHandler {
  @Override
  public void handle(ObjectNode request, ControlResponse reply) throws IOException {
    reply.sendResult(
        ExitCode.OK, new PingResponse(ProcessHandle.current().pid(), Optional.empty()));
  }
}
