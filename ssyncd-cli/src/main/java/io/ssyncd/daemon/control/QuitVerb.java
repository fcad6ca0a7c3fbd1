package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;

/**
 * Handles the {@code quit} request. Stops the daemon and returns its process ID, so that the client
 * can wait for the exit.
 */
final class QuitVerb implements Verb {
  private final Duration delay;
  private final Runnable quit;

  /**
   * Creates the handler.
   *
   * @param quit starts the daemon's shutdown without blocking
   */
  QuitVerb(Duration delay, Runnable quit) {
    this.delay = delay;
    this.quit = quit;
  }

  /**
   * Returns the daemon's process ID and any extra time that the client should allow for the
   * shutdown.
   */
  static ObjectNode ending(Duration delay) {
    return delay.isZero() ? PingVerb.pid() : PingVerb.pid().put("delaySeconds", delay.toSeconds());
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException {
    try {
      reply.result(Exit.OK, ending(delay));
    } finally {
      quit.run(); // Stop the daemon even if the client disconnected before the response.
    }
  }
}
