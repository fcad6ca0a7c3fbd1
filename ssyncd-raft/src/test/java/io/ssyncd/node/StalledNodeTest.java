package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.PATIENCE;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** Tests the stall time that a node reports to the watchdog. */
class StalledNodeTest extends PromotionFixture {
  private static final Duration LONG = Duration.ofMillis(300);

  @Test
  void reportsHowLongTheNodeThreadHasBeenStalled() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    await().atMost(PATIENCE).until(() -> stalled().compareTo(LONG) < 0);

    CountDownLatch held = new CountDownLatch(1);
    cluster.logs.get("a").onStatus =
        status -> {
          if (Thread.currentThread().getName().equals("ssyncd-node-a")) {
            awaitQuietly(held);
          }
        };
    try {
      await().atMost(PATIENCE).until(() -> stalled().compareTo(LONG.multipliedBy(2)) > 0);
    } finally {
      held.countDown();
    }
    await().atMost(PATIENCE).until(() -> stalled().compareTo(LONG) < 0);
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
