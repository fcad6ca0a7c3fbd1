package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;

/** Handles all requests that arrive on the control socket. Implementations must be thread-safe. */
public interface ControlRequestDispatcher {
  /**
   * Handles one request and completes the response exactly once.
   *
   * @throws IOException if the client has disconnected
   */
  void dispatch(ObjectNode request, ControlResponse reply) throws IOException;
}
