package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;

/** Handles {@code switch}, which transfers leadership to this member or away from this member. */
final class SwitchVerb implements Verb {
  private final SyncNode node;
  private final Duration delay;

  SwitchVerb(SyncNode node, Duration delay) {
    this.node = node;
    this.delay = delay;
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    NodeStatus status = node.status();
    boolean leads = status.role().equals("leader");
    String to = request.path("to").asText();
    HandOver handOver = new HandOver(node, delay, request);
    switch (to) {
      case "master" -> {
        if (!leads) {
          handOver.transfer(status.node(), reply);
        }
      }
      case "backup" -> {
        if (leads) {
          handOver.transfer(null, reply);
        }
      }
      default ->
          throw new IllegalArgumentException("specify the role to switch to: master or backup");
    }
    ObjectNode result = JsonNodeFactory.instance.objectNode();
    if (handOver.overruled() != null) {
      result.put("forced", handOver.overruled());
    }
    reply.result(Exit.OK, result);
  }
}
