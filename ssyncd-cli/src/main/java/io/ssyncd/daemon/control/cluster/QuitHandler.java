package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.HandoverResponses.QuitResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.IOException;
import java.time.Duration;

/**
 * Handles the {@code quit} request. Stops the daemon and returns its process ID, so that the client
 * can wait for the exit.
 */
public final class QuitHandler implements ControlHandler {
  private final Duration extraShutdownTime;
  private final Runnable quit;

  /**
   * @param quit starts the daemon's shutdown without blocking
   */
  public QuitHandler(Duration extraShutdownTime, Runnable quit) {
    this.extraShutdownTime = extraShutdownTime;
    this.quit = quit;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply) throws IOException {
    try {
      reply.sendResult(ExitCode.OK, QuitResponse.ofThisProcess(extraShutdownTime));
    } finally {
      quit.run(); // Stop the daemon even if the client disconnected before the response.
    }
  }
}
