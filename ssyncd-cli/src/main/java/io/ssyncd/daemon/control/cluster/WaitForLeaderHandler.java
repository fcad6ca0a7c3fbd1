package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;

/**
 * Wraps a handler, and delays its requests until this member knows the Raft leader. The delay helps
 * scripts that query the member's role immediately after starting the daemon. Requests are delayed
 * only during the first 10 s after startup.
 */
public final class WaitForLeaderHandler implements ControlHandler {
  private static final Duration STARTUP_WAIT = Duration.ofSeconds(10);
  private static final Duration POLL = Duration.ofMillis(50);

  private final SyncNode node;
  private final ControlHandler delegate;
  private final long deadlineNanos = System.nanoTime() + STARTUP_WAIT.toNanos();
  private volatile boolean leaderSeen;

  public WaitForLeaderHandler(SyncNode node, ControlHandler delegate) {
    this.node = node;
    this.delegate = delegate;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          UnknownFarmException,
          LogUnavailableException,
          NotPermittedException {
    while (!leaderSeen && System.nanoTime() - deadlineNanos < 0) {
      if (node.status().leader() == null) {
        Thread.sleep(POLL.toMillis());
      } else {
        leaderSeen = true;
      }
    }
    delegate.handle(request, reply);
  }
}
