package io.ssyncd.node.base;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class NodeLoopTest {
  @Test
  void periodicTaskKeepsRunningAfterThrowingAnError() {
    AtomicInteger ticks = new AtomicInteger();
    try (NodeLoop loop = new NodeLoop("ssyncd-test")) {
      loop.scheduleRepeating(
          Duration.ofMillis(1),
          () -> {
            ticks.incrementAndGet();
            throw new AssertionError("for the test");
          });
      await().atMost(AWAIT_TIMEOUT).until(() -> ticks.get() >= 3);
    }
  }
}
