package io.ssyncd.node;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the stall time that a node reports to the watchdog. */
class StalledNodeTest extends PromotionFixture {
  private static final Duration STALL_THRESHOLD = Duration.ofMillis(300);

  @Test
  void reportsHowLongTheEventLoopHasBeenStalled() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    time.awaitThat(() -> stalled().compareTo(STALL_THRESHOLD) < 0);

    CompletableFuture<Void> held = new CompletableFuture<>();
    cluster.farmEndpoint("a").nodeThreadGate = held;
    try {
      time.awaitThat(() -> stalled().compareTo(STALL_THRESHOLD.multipliedBy(2)) > 0);
    } finally {
      held.complete(null);
    }
    time.awaitThat(() -> stalled().compareTo(STALL_THRESHOLD) < 0);
  }

  private Duration stalled() {
    return cluster.node("a").stalled();
  }
}
