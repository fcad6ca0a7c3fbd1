package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Handles the {@code maintenance} request. Entering maintenance mode first waits until another
 * member serves.
 */
final class MaintenanceVerb implements Verb {
  private final SyncNode node;
  private final Duration delay;

  MaintenanceVerb(SyncNode node, Duration delay) {
    this.node = node;
    this.delay = delay;
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    String to = request.path("to").asText();
    if (!to.equals("on") && !to.equals("off")) {
      throw new IllegalArgumentException("specify on or off for maintenance mode");
    }
    boolean out = to.equals("on");
    String successor = null;
    String forced = null;
    if (out && !node.isOutOfService()) {
      HandOver handOver = new HandOver(node, delay, request);
      try {
        successor = handOver.await(reply);
        forced = handOver.overruled();
      } catch (LogUnavailableException e) {
        if (!request.path("force").asBoolean()) {
          throw e;
        }
        forced = e.getMessage();
      }
    }
    keep(out);
    reply.result(Exit.OK, result(out, successor, forced));
  }

  private void keep(boolean out) throws LogUnavailableException {
    try {
      node.takeOutOfService(out);
    } catch (IOException e) {
      throw new LogUnavailableException(
          "cannot save the maintenance mode setting to disk: " + ErrorText.of(e), e);
    }
  }

  private static ObjectNode result(
      boolean out, @Nullable String successor, @Nullable String forced) {
    return JsonNodeFactory.instance
        .objectNode()
        .put("version", 1)
        .put("outOfService", out)
        .put("successor", successor)
        .put("forced", forced);
  }
}
