package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;

/** {@code quit}: ends the daemon; says which process it is, so that its end can be waited for. */
final class QuitVerb implements Verb {
  private final Duration delay;
  private final Runnable quit;

  /**
   * @param quit ends the daemon; returns at once
   */
  QuitVerb(Duration delay, Runnable quit) {
    this.delay = delay;
    this.quit = quit;
  }

  /** Which process ends, and how much longer than usual that may take. */
  static ObjectNode ending(Duration delay) {
    return delay.isZero() ? PingVerb.pid() : PingVerb.pid().put("delaySeconds", delay.toSeconds());
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException {
    try {
      reply.result(Exit.OK, ending(delay));
    } finally {
      quit.run(); // also if the client did not wait for the answer
    }
  }
}
