package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Hands leadership on and waits until another member serves, so that this one is not needed. Each
 * step is an item.
 */
final class HandOver {
  private static final int SECONDS = 60;
  private static final int MAX_SECONDS = 3600;
  private static final Duration SAY_AGAIN = Duration.ofSeconds(1);
  private static final Duration LOOK = Duration.ofMillis(100);

  private final SyncNode node;
  private final Duration delay;
  private final int seconds;

  /**
   * @param delay as {@link ServicePart#delay}
   * @param request may say how long to wait, {@code timeoutSeconds}
   */
  HandOver(SyncNode node, Duration delay, ObjectNode request) {
    this.node = node;
    this.delay = delay;
    this.seconds = request.path("timeoutSeconds").asInt(SECONDS);
    if (seconds < 1 || seconds > MAX_SECONDS) {
      throw new IllegalArgumentException("a timeout is 1 to " + MAX_SECONDS + " s");
    }
  }

  /**
   * Does so.
   *
   * @return who serves instead
   * @throws LogUnavailableException if nobody does in time
   */
  String await(Reply reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    NodeStatus status = node.status();
    if (Objects.equals(status.leader(), status.node())) {
      reply.step("handing leadership on");
      Wish.transferred(node.transfer(null), delay, reply);
    }
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    String last = "";
    long said = System.nanoTime();
    while (true) {
      status = node.status();
      Optional<MemberStatus> leader = leader(status);
      if (leader.isPresent() && leader.get().state() == NodeState.INGESTING) {
        return leader.get().name();
      }
      String now =
          leader
              .map(one -> one.name() + " leads, and is " + one.state())
              .orElse(
                  Objects.equals(status.leader(), status.node())
                      ? "this node leads again, as long as traffic comes to it: move the address"
                          + " first"
                      : "nobody leads");
      if (System.nanoTime() - deadline >= 0) {
        throw new LogUnavailableException(
            "no other member serves after " + seconds + " s: " + now + "; this one goes on");
      }
      // Also when nothing is new: what a client that has left wanted must not be done.
      if (!now.equals(last) || System.nanoTime() - said >= SAY_AGAIN.toNanos()) {
        reply.step(now);
        last = now;
        said = System.nanoTime();
      }
      TimeUnit.MILLISECONDS.sleep(LOOK.toMillis());
    }
  }

  /** Another member that leads; empty if there is none. */
  private static Optional<MemberStatus> leader(NodeStatus status) {
    return status.members().stream()
        .filter(member -> member.name().equals(status.leader()))
        .filter(member -> !member.name().equals(status.node()))
        .findFirst();
  }
}
