package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Reason;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/** {@code switch}: makes this node the leader, or hands leadership on. */
final class SwitchVerb implements Verb {
  /** What is said if one of these is why: its Pound is deaf, or would refuse what is replicated. */
  private static final Set<String> UNFIT =
      Set.of("pound-deaf", Reason.CONFIGURATION_NEWER_THAN_PROCESS.word());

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
    switch (to) {
      case "master" -> {
        if (!leads) {
          if (!request.path("force").asBoolean() && !node.isOutOfService()) {
            refuseUnfit(status);
          }
          Wish.transferred(node.transfer(status.node()), delay, reply);
        }
      }
      case "backup" -> {
        if (leads) {
          Wish.transferred(node.transfer(null), delay, reply);
        }
      }
      default -> throw new IllegalArgumentException("switch to what? master or backup");
    }
    reply.result(Exit.OK, JsonNodeFactory.instance.objectNode());
  }

  /** It would be done, and undone by the node itself a second later. */
  private void refuseUnfit(NodeStatus status) throws LogUnavailableException {
    Optional<String> better = node.betterLeader();
    if (better.isPresent()) {
      throw new LogUnavailableException(
          "this node could not take the sessions over, as "
              + better.get()
              + " can, which would lead again; --force has it lead all the same; "
              + status.warnings().stream()
                  .filter(warning -> UNFIT.contains(warning.code()))
                  .map(Warning::text)
                  .findFirst()
                  .orElse("status says what is wrong with it"));
    }
  }
}
