package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;

/** Handles all requests that arrive on the control socket. Implementations must be thread-safe. */
public interface Requests {
  /**
   * Handles one request and completes the response exactly once.
   *
   * @throws IOException if the client has disconnected
   */
  void answer(ObjectNode request, Reply reply) throws IOException;
}
