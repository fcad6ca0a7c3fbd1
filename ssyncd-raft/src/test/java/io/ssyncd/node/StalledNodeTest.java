package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** Tests the stall time that a node reports to the watchdog. */
class StalledNodeTest extends PromotionFixture {
  private static final Duration STALL_THRESHOLD = Duration.ofMillis(300);

  @Test
  void reportsHowLongTheEventLoopHasBeenStalled() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    await().atMost(AWAIT_TIMEOUT).until(() -> stalled().compareTo(STALL_THRESHOLD) < 0);

    CountDownLatch held = new CountDownLatch(1);
    cluster.logs.get("a").onStatus =
        status -> {
          if (Thread.currentThread().getName().equals("ssyncd-node-a")) {
            awaitQuietly(held);
          }
        };
    try {
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> stalled().compareTo(STALL_THRESHOLD.multipliedBy(2)) > 0);
    } finally {
      held.countDown();
    }
    await().atMost(AWAIT_TIMEOUT).until(() -> stalled().compareTo(STALL_THRESHOLD) < 0);
  }

  private Duration stalled() {
    return cluster.node("a").stalled();
  }

  private static void awaitQuietly(CountDownLatch held) {
    try {
      held.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
