package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;

/**
 * Handles one command of the control socket. Implementations are called concurrently and must be
 * thread-safe.
 */
@FunctionalInterface
public interface ControlHandler {
  /**
   * Handles one request. An implementation either completes the reply exactly once, or throws an
   * exception that the {@link ControlRequestDispatcher} turns into an error reply.
   *
   * @throws IOException if the client has disconnected
   * @throws IllegalArgumentException if the request is invalid ({@link ExitCode#USAGE})
   * @throws UnknownFarmException if the request names an unknown farm ({@link ExitCode#REFUSED})
   * @throws LogUnavailableException if the cluster does not respond ({@link ExitCode#TRY_AGAIN})
   * @throws NotPermittedException if the client lacks permission ({@link ExitCode#NO_PERMISSION})
   */
  void handle(ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          UnknownFarmException,
          LogUnavailableException,
          NotPermittedException;
}
